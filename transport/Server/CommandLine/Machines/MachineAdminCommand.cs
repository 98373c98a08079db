using System.CommandLine;
using System.Net;
using System.Text.Json;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>The base class of commands that send an admin request for one state machine.</summary>
internal abstract class MachineAdminCommand(Terminal terminal, string path, bool isLengthy = false) : ClusterCommand(terminal, isLengthy: isLengthy)
{
    protected Argument<string> Name { get; } = MachineCommand.NameArgument();

    protected static MachineAdminResponseBody ParseResponse(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.MachineAdminResponseBody)!;

    protected static bool HasChanged(byte[] body) => ParseResponse(body).Changed == true;

    protected abstract MachineAdminRequest CreateRequest(ParseResult parsed);

    protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        byte[] requestBody = JsonSerializer.SerializeToUtf8Bytes(CreateRequest(parsed), ApiJson.Default.MachineAdminRequest);
        ClusterReply reply = await cluster.PostAsync(path, requestBody, cancellationToken).ConfigureAwait(false);
        return reply.Status != HttpStatusCode.NotFound ? reply : throw new CommandFailedException(ExitCode.UsageError,
            $"this endpoint does not support {path}: it is a node that runs an older release, or a monitoring port. "
                + "Specify the main port of a newer node with --endpoints");
    }

    protected int PrintLine(string line)
    {
        Terminal.Out.WriteLine(line);
        return ExitCode.Done;
    }
}
