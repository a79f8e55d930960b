import { html, useState } from '../lib.js';
import { request } from '../api.js';
import { Dialog, Field, Form, Status, Table, closeDialog, reveal } from '../components.js';
import * as format from '../format.js';

const COLUMNS = [
  ['Step', ({ step }) => (step === 'tls' ? 'TLS' : format.words(step))],
  ['Result', ({ passed }) => html`<${Status} tone=${passed ? 'success' : 'danger'}>${passed ? 'Passed' : 'Failed'}<//>`],
  ['Detail', ({ detail }) => detail, 'text-break'],
];

function Report({ report: { node, passed, steps } }) {
  return html`
    <div class="full" id="ldap-report">
      <${Table} rows=${steps} columns=${COLUMNS} rowKey=${({ step }) => step} />
      <p role="status" ref=${reveal}>${passed ? `All steps passed on ${node}.` : `The step ${steps.at(-1).step} failed on ${node}.`}</p>
    </div>`;
}

/** Tries the LDAP settings of the node that serves the dashboard, step by step. */
export function LdapTestDialog() {
  const [report, setReport] = useState();
  async function test({ user, password }) {
    setReport();
    setReport(await request('POST', '/api/v1/ldap/test', { user: user || undefined, password: password || undefined }));
  }
  const close = html`<button type="button" class="btn btn-default" onClick=${closeDialog}>Close</button>`;
  return html`
    <${Dialog} title="Test LDAP" wide>
      <${Form} submitLabel="Run test" onSubmit=${test} extraActions=${close}>
        <${Field} half name="user" label="Person (optional)" autocapitalize="none" help="Shows their id, groups and rights." />
        <${Field} half name="password" label="Their password (optional)" type="password" autocomplete="new-password"
          help="A wrong one counts towards a lockout." />
        ${report && html`<${Report} report=${report} />`}
      <//>
    <//>`;
}
