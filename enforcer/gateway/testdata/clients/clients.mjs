// The companies' own JavaScript clients, as in clients.py. Run it where their packages are.
import { createRequire } from 'node:module'
const load = async (name) => (await import(createRequire(process.cwd() + '/').resolve(name))).default
const say = (name, text, ...used) => {
  if (!text.startsWith('This answer comes')) throw new Error(text)
  console.log(name, ...(used.length ? used : ['-', '-']))
}
const messages = [{ role: 'user', content: 'Say something. [[demo out=7]]' }]

const openai = new (await load('openai'))()
const r = await openai.chat.completions.create({ model: 'demo', messages })
say('js.chat', r.choices[0].message.content, r.usage.prompt_tokens, r.usage.completion_tokens)
let said = ''
for await (const c of await openai.chat.completions.create({ model: 'demo', messages, stream: true })) said += c.choices[0].delta.content ?? ''
say('js.chat.stream', said)
const t = await openai.audio.transcriptions.create({ model: 'demo', file: new File([new Uint8Array(5000)], 'talk.mp3') })
say('js.transcription', t.text, t.usage.input_tokens, t.usage.output_tokens)

const anthropic = new (await load('@anthropic-ai/sdk'))()
const m = await anthropic.messages.stream({ model: 'demo', max_tokens: 99, messages }).finalMessage()
say('js.messages.stream', m.content[0].text, m.usage.input_tokens, m.usage.output_tokens)
