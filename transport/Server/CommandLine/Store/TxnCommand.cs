using System.CommandLine;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed record TxnResponseBody(bool Succeeded, long Revision, TxnStepResponseBody[] Responses, bool ValuesUnavailable);

internal sealed record TxnStepResponseBody(TxnPutResponseBody? Put, TxnDeleteResponseBody? Delete, TxnGetResponseBody? Get, TxnResponseBody? Txn);

internal sealed record TxnPutResponseBody(string? Lease, EntryResponseBody? Previous);

internal sealed record TxnDeleteResponseBody(long Deleted, EntryResponseBody[]? Previous, bool More);

internal sealed record TxnGetResponseBody(EntryResponseBody[]? Entries, long? Count, bool More);

/// <summary>Implements <c>txn</c>, which sends its input as the body of <c>POST /txn</c>, and prints a line for each operation that ran.</summary>
internal sealed class TxnCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const string Description = """
        Run a JSON transaction from standard input; exit code 1 if a comparison fails
          {"compare":[{"key":"a","target":"value","op":"=","value":"1"}],
           "success":[{"put":{"key":"a","value":"2"}}],
           "failure":[{"get":{"key":"a"}}]}
        """;

    private const int MebibytesMax = 65;

    private readonly Option<string?> _file = new("--file") { Description = "Read the transaction from this file instead of standard input", HelpName = "FILE" };

    protected override Command Define() => new("txn", Description) { _file };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostAsync("/txn", InputBytes.Read(Terminal, parsed.GetValue(_file), "the transaction", MebibytesMax), cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        TxnResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.TxnResponseBody)!;
        Terminal.Out.WriteLine($"{OutcomeOf(response)}, revision {response.Revision}");
        Show(response.Responses, indent: "");
        if (response.ValuesUnavailable)
        {
            Terminal.Warn("the transaction was applied, but the values that it requested are unavailable: "
                + "read the keys again, and do not retry the transaction");
        }

        return response.Succeeded ? ExitCode.Done : ExitCode.No;
    }

    protected override int ExitCodeOf(byte[] body) => SwapCommand.ExitCodeOfCondition(body);

    private static string OutcomeOf(TxnResponseBody response) => response.Succeeded ? "succeeded" : "failed";

    private void Show(TxnStepResponseBody[] steps, string indent)
    {
        foreach (TxnStepResponseBody step in steps)
        {
            (string line, EntryResponseBody[]? entries, bool more) = step switch
            {
                { Put: { } put } => (put.Lease is null ? "put" : $"put: lease {put.Lease}", put.Previous is null ? null : new[] { put.Previous }, false),
                { Delete: { } delete } => ($"delete: {delete.Deleted} deleted", delete.Previous, delete.More),
                { Get: { Entries: { } found } get } => ($"get: {get.Count ?? found.Length} found", found, get.More),
                { Txn: { } nested } => ($"txn: {OutcomeOf(nested)}", null, false),
                _ => ("get: unavailable", null, false),
            };
            Terminal.Out.WriteLine($"{indent}{line}{(more ? "; more keys are not shown" : "")}");
            foreach (EntryResponseBody entry in entries ?? [])
            {
                Terminal.Out.Write($"{indent}  ");
                entry.WriteLine(Terminal);
            }
            Show(step.Txn?.Responses ?? [], $"{indent}  ");
        }
    }
}
