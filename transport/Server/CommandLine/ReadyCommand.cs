using System.CommandLine;
using System.Net;

namespace DEngine.Server.CommandLine;

/// <summary>A health check for containers that have no curl. It queries the metrics port, so it needs neither a certificate nor credentials.</summary>
internal sealed class ReadyCommand(Terminal terminal)
{
    private const int ResponseBytesMax = 64 << 10;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    private readonly Argument<string> _address = new("HOST:PORT") { Description = "The node's metrics and health port, or its main port if TLS is disabled" };

    public Command Build()
    {
        Command command = new("ready", "Check whether one node is ready, without TLS\n"
            + "Exits with 0 if the node is ready, with 1 and the reason if it is not, or with 3 if it does not respond.")
        {
            _address,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string text = parsed.GetValue(_address)!;
        if (!ConnectionString.TryParseEndpoints(text, out IReadOnlyList<NodeAddress>? addresses, out string? parseError))
            return terminal.Fail(ExitCode.UsageError, parseError);
        if (addresses is not [var address] || text.StartsWith("https:", StringComparison.OrdinalIgnoreCase))
            return terminal.Fail(ExitCode.UsageError,
                "`dengine ready` checks a single node and does not support TLS; to check a cluster, use `dengine cluster`");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
        {
            Timeout = ResponseTimeout,
            MaxResponseContentBufferSize = ResponseBytesMax,
        };
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{address}/readyz"), cancellationToken).ConfigureAwait(false);
            ClusterReply reply = new(response.StatusCode, await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false));
            if (reply.Status != HttpStatusCode.OK) return terminal.Fail(ExitCode.No, $"{address} is not ready: {ClusterClient.ReadError(reply).Message}");
            terminal.Out.WriteLine("ready");
            return ExitCode.Done;
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or UriFormatException)
        {
            return terminal.Fail(ExitCode.Unreachable,
                $"{address} did not respond{(error is OperationCanceledException ? $" within {ResponseTimeout.TotalSeconds} s" : $": {error.Message}")}");
        }
    }
}
