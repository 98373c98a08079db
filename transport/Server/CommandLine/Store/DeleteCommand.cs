using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class DeleteCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int KeysPerBatch = 10_000;

    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "Delete all keys that begin with KEY, in one revision" };
    private readonly Option<bool> _inPieces = new("--in-pieces")
    {
        Description = "With --prefix: delete any number of keys in batches, using multiple revisions. If the command fails, run it again",
    };

    private readonly Option<bool> _yes = new("--yes") { Description = "Do not ask for confirmation if a deletion with --prefix is too large to revert" };

    protected override Command Define() => new("delete", "Delete a key; exit code 1 if the key does not exist")
    {
        Arguments = { _key },
        Options = { _prefix, _inPieces, _yes },
        Aliases = { "del" },
    };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string key = parsed.GetRequiredValue(_key);
        DeleteRequest request = parsed.GetValue(_prefix) ? new(Prefix: key) : new(Key: key);

        // In a script, an empty prefix is most likely an unset variable.
        if (request.Prefix is "")
        {
            throw new CommandFailedException(
                ExitCode.UsageError,
                """an empty prefix would delete every key; to do that, pass this to 'dengine txn': {"success":[{"delete":{"start":""}}]}""");
        }
        if (!parsed.GetValue(_inPieces))
            return SendFirstAsync(cluster, request, parsed, cancellationToken);
        return request.Prefix is not null
            ? DeleteInBatchesAsync(cluster, request with { Limit = KeysPerBatch }, parsed, cancellationToken)
            : throw new CommandFailedException(ExitCode.UsageError, "delete: --in-pieces requires --prefix");
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        ConditionalResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.ConditionalResponseBody)!;
        if (!response.Succeeded)
            return Terminal.Fail(ExitCode.No, "there is no such key");
        Terminal.Out.WriteLine($"{(parsed.GetValue(_prefix) ? $"{response.Deleted} " : "")}deleted, revision {response.Revision}");
        return ExitCode.Done;
    }

    protected override int ExitCodeOf(byte[] body) => SwapCommand.ExitCodeOfCondition(body);

    private static Task<ClusterReply> SendAsync(ClusterClient cluster, DeleteRequest request, string query, CancellationToken cancellationToken) =>
        cluster.PostAsync($"/delete{query}", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.DeleteRequest), cancellationToken);

    /// <summary>Sends the command's first request. If deleting the whole prefix could not be reverted, the user has to confirm it.</summary>
    private async Task<ClusterReply> SendFirstAsync(ClusterClient cluster, DeleteRequest request, ParseResult parsed, CancellationToken cancellationToken)
    {
        string query = request.Prefix is null || parsed.GetValue(_yes) ? "" : $"?{RevertibleDeletion.Parameter}";
        ClusterReply reply = await SendAsync(cluster, request, query, cancellationToken).ConfigureAwait(false);
        if (reply.Status != HttpStatusCode.Conflict || ClusterClient.ReadError(reply) is not { Error: RevertibleDeletion.ErrorCode } error)
            return reply;
        if (Terminal.AskSecret is null || IsJson(parsed))
            throw new CommandFailedException(ExitCode.UsageError, $"{error.Message}. Nothing was deleted. To delete the keys permanently, add --yes");
        Terminal.Warn(error.Message);
        return await Confirmation.AskAsync(Terminal, "Delete the keys permanently?", cancellationToken).ConfigureAwait(false)
            ? await SendAsync(cluster, request, query: "", cancellationToken).ConfigureAwait(false)
            : throw new CommandFailedException(ExitCode.No, "the deletion was canceled, because you did not type yes. Nothing was deleted");
    }

    /// <returns>One combined response for all batches, or the first error response.</returns>
    private async Task<ClusterReply> DeleteInBatchesAsync(ClusterClient cluster, DeleteRequest request, ParseResult parsed, CancellationToken cancellationToken)
    {
        (long deleted, bool isDone) = (0, false);
        try
        {
            for (bool isFirst = true; ; isFirst = false)
            {
                ClusterReply reply = await (isFirst
                    ? SendFirstAsync(cluster, request, parsed, cancellationToken)
                    : SendAsync(cluster, request, query: "", cancellationToken)).ConfigureAwait(false);
                if (reply.Status != HttpStatusCode.OK)
                    return reply;
                ConditionalResponseBody piece = JsonSerializer.Deserialize(reply.Body, ApiJson.Default.ConditionalResponseBody)!;
                (deleted, isDone) = (deleted + piece.Deleted, piece.More != true);
                if (isDone)
                    return reply with
                    {
                        Body = JsonSerializer.SerializeToUtf8Bytes(new(deleted > 0, piece.Revision, deleted), ApiJson.Default.ConditionalResponseBody),
                    };
            }
        }
        finally
        {
            if (!isDone && deleted > 0)
                Terminal.Warn($"{deleted} keys were deleted, and more remain; the following error applies to the next batch");
        }
    }
}
