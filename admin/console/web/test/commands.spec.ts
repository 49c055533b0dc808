// Whatever a command to paste takes from outside the source goes through quote.
import { expect, test } from "@playwright/test";
import { join, relative } from "node:path";
import ts from "typescript";

/** These quote what they are given, or return a number. */
const quoting = ["quote", "lastArgument", "flags", "typed"];

/** A text that ends within a command. */
const openCommand = /(^|[\s:])bursar( [a-z-]+)+ $/;

/** Returns the parts of an expression that may put a text into a command unquoted. */
function unquoted(checker: ts.TypeChecker, node: ts.Node | undefined, seen = new Set<ts.Node>()): ts.Node[] {
  if (!node || seen.has(node)) return [];
  seen.add(node);
  const among = (...parts: (ts.Node | undefined)[]) => parts.flatMap((part) => unquoted(checker, part, seen));
  const type = checker.getTypeAtLocation(node);
  const harmless = ts.TypeFlags.StringLiteral | ts.TypeFlags.NumberLike | ts.TypeFlags.BigIntLike;
  const absent = ts.TypeFlags.BooleanLike | ts.TypeFlags.Undefined | ts.TypeFlags.Null;
  if (ts.isTemplateExpression(node)) return among(...node.templateSpans.map((span) => span.expression));
  if ((type.isUnion() ? type.types : [type]).every((t) => t.flags & (harmless | absent))) return [];
  if (ts.isParenthesizedExpression(node) || ts.isJsxExpression(node) || ts.isSpreadElement(node)) {
    return among(node.expression);
  }
  if (ts.isConditionalExpression(node)) return among(node.whenTrue, node.whenFalse);
  if (ts.isArrayLiteralExpression(node)) return among(...node.elements);
  if (ts.isBinaryExpression(node)) {
    const isGuard = node.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken;
    return isGuard ? among(node.right) : among(node.left, node.right);
  }
  if (ts.isFunctionLike(node) && "body" in node && node.body) {
    return ts.isBlock(node.body) ? among(...returnedBy(node.body)) : among(node.body);
  }
  if (ts.isCallExpression(node)) {
    const callee = node.expression;
    if (!ts.isPropertyAccessExpression(callee)) return among(callee);
    if (callee.name.text === "join") return among(callee.expression);
    if (callee.name.text === "map") return among(node.arguments[0]);
  }
  if (ts.isPropertyAccessExpression(node) && node.name.text === "cli") return []; // judged where it is set
  if (ts.isCallExpression(node) && /\.command\?\.replace$/.test(node.expression.getText())) return []; // a node's
  if (!ts.isIdentifier(node)) return [node];
  if (quoting.includes(node.text) || node.text === "cli") return [];
  let symbol = checker.getSymbolAtLocation(node);
  if (symbol && symbol.flags & ts.SymbolFlags.Alias) symbol = checker.getAliasedSymbol(symbol);
  const source = symbol?.valueDeclaration;
  if (source && ts.isFunctionDeclaration(source)) return among(source);
  return source && ts.isVariableDeclaration(source) && source.initializer ? among(source.initializer) : [node];
}

function returnedBy(node: ts.Node): (ts.Node | undefined)[] {
  if (ts.isReturnStatement(node)) return [node.expression];
  return ts.isFunctionLike(node) ? [] : node.getChildren().flatMap(returnedBy);
}

/** Returns the command that a node writes or passes on, if it does. */
function commandsOf(checker: ts.TypeChecker, node: ts.Node): (ts.Node | undefined)[] {
  if (ts.isJsxAttribute(node) || ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node)) {
    return node.name.getText() === "cli" ? [node.initializer] : [];
  }
  if (ts.isCallExpression(node)) {
    const parameters = checker.getResolvedSignature(node)?.parameters ?? [];
    return node.arguments.filter((_, i) => parameters[i]?.name === "cli");
  }
  if (ts.isTemplateExpression(node)) return openCommand.test(node.head.text) ? [node] : [];
  if (ts.isJsxElement(node)) {
    const opens = (child?: ts.Node) => child && ts.isJsxText(child) && openCommand.test(child.text);
    return node.children.filter((child, i) => ts.isJsxExpression(child) && opens(node.children[i - 1]));
  }
  return [];
}

test("every command to paste quotes what it is given", () => {
  test.setTimeout(300_000); // it checks the types of the whole console
  const root = join(import.meta.dirname, "..");
  const config: unknown = ts.readConfigFile(join(root, "tsconfig.json"), (name) => ts.sys.readFile(name)).config;
  const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, root);
  const program = ts.createProgram(fileNames, options);
  const checker = program.getTypeChecker();
  const faults = new Set<string>();
  let commands = 0;
  function visit(node: ts.Node) {
    for (const command of commandsOf(checker, node)) {
      commands++;
      for (const part of unquoted(checker, command)) {
        const file = part.getSourceFile();
        const { line } = file.getLineAndCharacterOfPosition(part.getStart());
        faults.add(`${relative(root, file.fileName)}:${line + 1}: ${part.getText()}`);
      }
    }
    ts.forEachChild(node, visit);
  }
  for (const name of fileNames) visit(program.getSourceFile(name)!);
  expect([...faults]).toEqual([]);
  expect(commands).toBeGreaterThan(100);
});
