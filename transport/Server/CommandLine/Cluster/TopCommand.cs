using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class TopCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int ClosedPipe = 32;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Option<bool> _once = new("--once")
    {
        Description = "Print all rows once. By default, the rows that fit the screen are refreshed every two seconds, until Ctrl+C",
    };

    protected override Command Define() =>
        new("top", "Show the callers and key prefixes with the most load, errors, connections and data") { _once };

    protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync(TopApi.Path, cancellationToken).ConfigureAwait(false);
        if (reply.Status == HttpStatusCode.NotFound)
        {
            throw new CommandFailedException(ExitCode.No, "this endpoint does not support top: "
                + "it is a monitoring port, or a node that runs an older release. Specify the main port of a newer node with --endpoints");
        }

        if (parsed.GetValue(_once)) return reply;
        Terminal output = Terminal.NoticingClosedPipe();
        try
        {
            while (reply.Status == HttpStatusCode.OK)
            {
                string text = IsJson(parsed) ? Encoding.UTF8.GetString(reply.Body).TrimEnd() + Environment.NewLine
                    : output.IsOutScreen ? TextOf(reply.Body, output.ReadScreenSize())
                    : TextOf(reply.Body) + Environment.NewLine;
                if (!IsJson(parsed)) output.ClearScreen();
                output.Out.Write(text);
                await Task.Delay(Interval, cancellationToken).ConfigureAwait(false);
                reply = await cluster.GetAsync(TopApi.Path, cancellationToken).ConfigureAwait(false);
            }

            return reply;
        }
        catch (Exception end) when (end is OperationCanceledException or IOException { HResult: ClosedPipe })
        {
            // The user pressed Ctrl+C, or a reader such as head closed the pipe.
            return ClusterReply.Printed;
        }
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.Write(TextOf(body));
        return ExitCode.Done;
    }

    private static string TextOf(byte[] body, (int Columns, int Lines)? screen = null) =>
        TopText.Of(JsonSerializer.Deserialize(body, TopJson.Default.TopResponse)!, screen);
}
