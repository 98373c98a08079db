using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using DEngine.Server.CommandLine.Cluster;

namespace DEngine.Server.CommandLine;

/// <summary>The base class of a command that sends a request to the cluster. All such commands share their options, error handling and exit codes.</summary>
/// <param name="terminal">The terminal that the command writes to.</param>
/// <param name="oneNode">Whether the command is an admin request to one node, which cannot be undone.</param>
/// <param name="isLengthy">Whether the response time depends on the amount of data.</param>
/// <param name="withoutTimeout">See <see cref="ClientOptions"/>.</param>
internal abstract class ClusterCommand(Terminal terminal, bool oneNode = false, bool isLengthy = false, string? withoutTimeout = null)
{
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ClientOptions _options = new(terminal, oneNode, isLengthy, withoutTimeout);

    protected Terminal Terminal { get; } = terminal;

    public Command Build()
    {
        Command command = Define();
        _options.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    /// <summary>Defines the command's name, description and arguments.</summary>
    protected abstract Command Define();

    protected abstract Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken);

    /// <summary>Prints a response with status 200 in human-readable form.</summary>
    /// <returns>The exit code.</returns>
    protected abstract int Show(ParseResult parsed, byte[] body);

    /// <summary>Returns the exit code for a response with status 200. It is used with --json, where the response itself is printed.</summary>
    protected virtual int ExitCodeOf(byte[] body) => ExitCode.Done;

    protected bool IsTimeoutGiven(ParseResult parsed) => _options.GivenTimeout(parsed) is not null;

    protected bool IsJson(ParseResult parsed) => _options.IsJson(parsed);

    /// <summary>Prints a response with status 200, in human-readable form or as JSON.</summary>
    /// <returns>The exit code.</returns>
    protected int Print(ParseResult parsed, byte[] body)
    {
        if (!IsJson(parsed))
            return Show(parsed, body);
        Terminal.Out.WriteLine(Encoding.UTF8.GetString(body).TrimEnd());
        return ExitCodeOf(body);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using ClusterClient cluster = _options.Open(parsed);
        bool isDone = false;
        try
        {
            cluster.Credentials = _options.CredentialsOf(parsed);
            ClusterReply reply = await AskAsync(cluster, parsed, cancellationToken).ConfigureAwait(false);
            isDone = reply.Status == HttpStatusCode.OK;
            if (!isDone)
                return Rejected(reply, _options.IsJson(parsed));
            return reply.IsPrinted ? ExitCode.Done : Print(parsed, reply.Body);
        }
        catch (CommandFailedException e)
        {
            return Fail(e.ExitCode, "failed", e.Message);
        }
        catch (UnreachableException e)
        {
            return Fail(ExitCode.Unreachable, e.Code, e.Message);
        }
        catch (IOException e)
        {
            string what = isDone ? "the request succeeded, but its response cannot be printed" : "the response was lost in transit, or cannot be printed";
            return Terminal.Fail(ExitCode.Unreachable, $"{what}: {e.Message}");
        }
        catch (OperationCanceledException)
        {
            return Fail(ExitCode.Unreachable, "interrupted", $"interrupted before a response arrived. {cluster.Outcome}");
        }

        int Fail(int exitCode, string code, string message) =>
            Report(exitCode, new ErrorResponseBody(cluster.MayHaveChanged ? ErrorCodes.UnknownOutcome : code, message, null), _options.IsJson(parsed));
    }

    private int Rejected(ClusterReply reply, bool isJson)
    {
        ErrorResponseBody error = ClusterClient.ReadError(reply);
        int exitCode = (error.Error, reply.Status) switch
        {
            (ErrorCodes.KeyNotFound or ErrorCodes.LeaseNotFound, _) => ExitCode.No,
            (ErrorCodes.Unauthenticated or ErrorCodes.PermissionDenied, _) => ExitCode.UsageError,
            (_, HttpStatusCode.Conflict or HttpStatusCode.Gone or HttpStatusCode.UnprocessableEntity) => ExitCode.No,
            (_, HttpStatusCode.GatewayTimeout or HttpStatusCode.InsufficientStorage or HttpStatusCode.InternalServerError) => ExitCode.Unreachable,
            ("unexpected", _) => ExitCode.Unreachable,
            _ => ExitCode.UsageError,
        };
        return Report(exitCode, error, isJson);
    }

    private int Report(int exitCode, ErrorResponseBody error, bool isJson)
    {
        try
        {
            if (isJson)
                Terminal.Out.WriteLine(JsonSerializer.SerializeToNode(error, ApiJson.Default.ErrorResponseBody)!.ToJsonString(Readable));
        }
        catch (IOException e)
        {
            Terminal.Warn($"the JSON cannot be printed: {e.Message}");
        }
        return Terminal.Fail(exitCode, error.Message);
    }
}
