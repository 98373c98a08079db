using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Access;

/// <summary>A command's output, both as human-readable lines and as JSON.</summary>
internal sealed record AccessOutput(IEnumerable<string> Lines, JsonObject Json)
{
    /// <summary>Creates the output of a successful change.</summary>
    public static AccessOutput Done(string line) => new([line], new JsonObject { ["succeeded"] = true });

    public static JsonArray ArrayOf(IEnumerable<string> names) => [.. names.Select(name => (JsonNode)name)];
}

/// <summary>
/// The code that <c>user</c>, <c>role</c> and <c>auth</c> share. They use the native protocol, so a new password leaves this process only as a hash.
/// </summary>
internal static class AccessCommands
{
    public static Command Define(Terminal terminal, Command command, Func<StoreAuth, ParseResult, CancellationToken, Task<AccessOutput>> run)
    {
        ClientOptions options = new(terminal, oneNode: false);
        options.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            try
            {
                DEngineClient client = options.Connect(parsed);
                await using (client.ConfigureAwait(false))
                {
                    AccessOutput response = await run(client.Auth, parsed, cancellationToken).ConfigureAwait(false);
                    foreach (string line in options.IsJson(parsed) ? [response.Json.ToJsonString(Readable)] : response.Lines) terminal.Out.WriteLine(line);
                    return ExitCode.Done;
                }
            }
            catch (DEngineException e)
            {
                return Fail(ExitCodeOf(e), e.Code, e.Message);
            }
            catch (CommandFailedException e)
            {
                return Fail(e.ExitCode, "failed", e.Message);
            }
            catch (OperationCanceledException)
            {
                return Fail(ExitCode.Unreachable, "interrupted",
                    "interrupted before a response arrived. The outcome is unknown: a change may or may not have been applied.");
            }

            int Fail(int exitCode, string code, string message)
            {
                if (options.IsJson(parsed))
                    terminal.Out.WriteLine(JsonSerializer.Serialize(new ErrorResponseBody(code, message, null), ApiJson.Default.ErrorResponseBody));
                return terminal.Fail(exitCode, message);
            }
        });
        return command;
    }

    /// <summary>Defines a command that makes a change, and reports it in one line.</summary>
    public static Command Change(
        Terminal terminal, Command command, Func<StoreAuth, ParseResult, CancellationToken, Task> change, Func<ParseResult, string> line) =>
        Define(terminal, command, async (auth, parsed, cancellationToken) =>
        {
            await change(auth, parsed, cancellationToken).ConfigureAwait(false);
            return AccessOutput.Done(line(parsed));
        });

    private static JsonSerializerOptions Readable { get; } = new() { Encoder = ApiResponse.WriterOptions.Encoder };

    private static int ExitCodeOf(DEngineException error) => error switch
    {
        UnauthenticatedException or PermissionDeniedException or { Code: ErrorCodes.InvalidRequest or ErrorCodes.TooLarge } => ExitCode.UsageError,
        InvalidRequestException => ExitCode.No,
        _ => ExitCode.Unreachable,
    };
}
