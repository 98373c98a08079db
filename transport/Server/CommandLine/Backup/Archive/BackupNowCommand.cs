using System.CommandLine;
using System.Text.Json;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>backup now</c> command, which makes a running node write a full backup to its archive, and waits for it.</summary>
internal sealed class BackupNowCommand(Terminal terminal) : ClusterCommand(terminal, isLengthy: true)
{
    protected override Command Define() => new("now", "Write a full backup to the cluster's archive, and wait for it to complete");

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostUntilDoneAsync("/backup", "{}"u8.ToArray(), cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        BackupResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.BackupResponseBody)!;
        Terminal.Out.WriteLine($"the archive has a full backup: --revision {response.Revision} --lineage {response.History}");
        return ExitCode.Done;
    }
}

internal sealed record BackupResponseBody(long Revision, string History);
