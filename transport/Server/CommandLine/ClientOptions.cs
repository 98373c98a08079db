using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Configuration;
using DEngine.Connection;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Certificates;
using DEngine.Server.CommandLine.Shared;
using DEngine.Tls;

namespace DEngine.Server.CommandLine;

/// <summary>The options of every command that talks to a cluster.</summary>
/// <param name="terminal">Provides the environment variables, and receives the warnings.</param>
/// <param name="oneNode">Whether the command targets one node, which must be specified. No other node is tried in its place.</param>
/// <param name="isLengthy">Whether the command can take a long time, so that its timeout defaults to the maximum.</param>
/// <param name="withoutTimeout">For a command that has no timeout by default, the help text that says how long it waits.</param>
internal sealed class ClientOptions(Terminal terminal, bool oneNode, bool isLengthy = false, string? withoutTimeout = null)
{
    private const string EndpointsVariable = "DENGINE_ENDPOINTS";
    private const string EndpointsDefault = "127.0.0.1:9081,9082,9083";
    private const double SecondsDefault = 10;
    private const double SecondsMax = 3_600;

    private readonly Option<string> _endpoints = new("--endpoints", "-e")
    {
        Description = oneNode
            ? "The node to send the command to: HOST:PORT"
            : "Comma-separated node addresses, as HOST:PORT or http(s)://HOST:PORT. The first node that is ready is used. "
                + $"A port without a host uses the previous host. Default: {EndpointsVariable}, or else {EndpointsDefault}",
        HelpName = oneNode ? "HOST:PORT" : "HOST:PORT,…",
    };

    private readonly Option<double> _timeout = new("--timeout")
    {
        Description = $"The timeout, such as 10, 0.5, 10s or 500ms{(withoutTimeout is null ? "" : $". By default, {withoutTimeout}")}",
        HelpName = "SECONDS",
        DefaultValueFactory = withoutTimeout is null ? _ => isLengthy ? SecondsMax : SecondsDefault : null,
        CustomParser = ParseSeconds,
    };

    private readonly Option<bool> _wait = new("--wait") { Description = "Wait for nodes that are down, until the timeout" };
    private readonly Option<bool> _json = new("--json") { Description = "Print the response as one line of JSON" };
    private readonly TlsArguments _tls = new(terminal);
    private readonly CredentialArguments _credentials = new(terminal);

    public void AddTo(Command command)
    {
        command.Validators.Add(result =>
        {
            (string source, string text) = EndpointsOf(result);
            if (oneNode && result.GetResult(_endpoints) is null)
                result.AddError($"{command.Name}: specify the target node with --endpoints HOST:PORT (dengine cluster lists all nodes)");
            else if (!ConnectionString.TryParseEndpoints(text, out IReadOnlyList<NodeAddress>? endpoints, out string? error))
                result.AddError($"{source}: {error}");
            else if (oneNode && endpoints.Count > 1)
                result.AddError($"--endpoints: found {endpoints.Count} nodes, allowed: one, HOST:PORT; this command applies to a single node");
        });
        command.Add(_endpoints);
        command.Add(_timeout);
        command.Add(_wait);
        command.Add(_json);
        command.Add(_credentials.User);
        command.Add(_credentials.PasswordFile);
        _tls.AddTo(command, result => EndpointsOf(result).Text);
    }

    public bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    public bool Waits(ParseResult parsed) => parsed.GetValue(_wait);

    /// <inheritdoc cref="CredentialArguments.Read"/>
    public UserCredentials? CredentialsOf(ParseResult parsed) => _credentials.Read(parsed);

    public ClusterClient Open(ParseResult parsed)
    {
        _ = ConnectionString.TryParseEndpoints(EndpointsOf(parsed.CommandResult).Text, out IReadOnlyList<NodeAddress>? endpoints, out _);
        return new ClusterClient(endpoints!, TimeoutOf(parsed), terminal.Warn)
        {
            Waits = Waits(parsed),
            Dialing = new ConnectionOptions { Tls = _tls.Certificates is { } certificates ? new TlsDialing(certificates) : null },
        };
    }

    /// <summary>Returns the timeout, or null if the option was omitted.</summary>
    public TimeSpan? GivenTimeout(ParseResult parsed) =>
        parsed.GetResult(_timeout) is { Implicit: false } ? TimeSpan.FromSeconds(parsed.GetValue(_timeout)) : null;

    /// <summary>Connects to the same cluster over the native protocol.</summary>
    /// <param name="parsed">The command's arguments.</param>
    /// <param name="hasLimits">
    /// Whether the client checks size limits. If false, only the nodes check the sizes of keys and values, because their limits may be above the defaults.
    /// </param>
    /// <exception cref="CommandFailedException">The credentials are incomplete.</exception>
    public DEngineClient Connect(ParseResult parsed, bool hasLimits = true)
    {
        DEngineClientOptions options = NativeOptions(parsed);
        try
        {
            return new DEngineClient(hasLimits
                ? options
                : options with { KeyBytesMax = int.MaxValue, ValueBytesMax = int.MaxValue, TxnOperationsMax = LimitsOptions.TxnOpsCeiling });
        }
        catch (ArgumentException e) when (options.User is not null)
        {
            throw new CommandFailedException(ExitCode.UsageError, $"--user: {e.Message}");
        }
    }

    /// <summary>Returns the options for a connection to the cluster's native port.</summary>
    /// <exception cref="CommandFailedException">The credentials are incomplete.</exception>
    public DEngineClientOptions NativeOptions(ParseResult parsed)
    {
        UserCredentials? credentials = CredentialsOf(parsed);
        _ = ConnectionString.TryParseEndpoints(EndpointsOf(parsed.CommandResult).Text, out IReadOnlyList<NodeAddress>? endpoints, out _);
        return new()
        {
            Endpoints = [.. endpoints!.Select(endpoint => endpoint.ToString())],
            RequestTimeout = TimeoutOf(parsed),
            Certificates = _tls.Certificates,
            User = credentials?.User,
            Password = credentials?.Password,
        };
    }

    private TimeSpan TimeoutOf(ParseResult parsed) => GivenTimeout(parsed) ?? TimeSpan.FromSeconds(isLengthy ? SecondsMax : SecondsDefault);

    private (string Source, string Text) EndpointsOf(CommandResult command) =>
        command.GetResult(_endpoints) is { Tokens: [var given, ..] } ? (_endpoints.Name, given.Value)
        : terminal.Variable(EndpointsVariable) is { Length: > 0 } variable ? (EndpointsVariable, variable)
        : (_endpoints.Name, EndpointsDefault);

    public static double ParseSeconds(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (Duration.Seconds(text) is > 0 and <= SecondsMax and var seconds)
            return seconds;

        string hint = text.Contains(',', StringComparison.Ordinal) ? "; use a decimal point instead of a comma" : "";
        string name = ((OptionResult)given.Parent!).Option.Name;
        given.AddError($"{name}: found {ScreenText.Quote(text)}, allowed: more than 0, at most {SecondsMax} seconds, such as 10, 0.5 or 500ms{hint}");
        return SecondsDefault;
    }
}
