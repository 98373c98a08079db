using System.CommandLine;

namespace DEngine.Server.CommandLine;

/// <summary>The options of every command that talks to a cluster.</summary>
/// <param name="oneNode">Whether it is meant for one node, which has to be named: no other one is asked in its place.</param>
internal sealed class ClientOptions(bool oneNode)
{
    private const double SecondsDefault = 10;

    private readonly Option<string> _endpoints = new("--endpoints", "-e")
    {
        Description = oneNode
            ? "The one node that is meant: HOST:PORT"
            : "Nodes to ask, the first that is ready: HOST:PORT,HOST:PORT,… (a port alone has the host of the one before it)",
        HelpName = oneNode ? "HOST:PORT" : "HOST:PORT,…",
        DefaultValueFactory = oneNode ? null : _ => Endpoints.Default,
    };

    private readonly Option<double> _timeout = new("--timeout")
    {
        Description = "Give up after so many seconds",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => SecondsDefault,
    };

    private readonly Option<bool> _wait = new("--wait") { Description = "Wait for nodes that are down, until the timeout" };
    private readonly Option<bool> _json = new("--json") { Description = "Print the answer as one line of JSON" };

    public void AddTo(Command command)
    {
        _endpoints.Validators.Add(result =>
        {
            if (!Endpoints.TryParse(result.GetValueOrDefault<string>() ?? "", out IReadOnlyList<NodeAddress>? endpoints, out string? mistake))
                result.AddError(mistake!);
            else if (oneNode && endpoints.Count > 1)
                result.AddError($"--endpoints: found {endpoints.Count} nodes, allowed: one, HOST:PORT; the order is for that node alone");
        });
        if (oneNode)
        {
            command.Validators.Add(result =>
            {
                if (result.GetResult(_endpoints) is null)
                    result.AddError($"{command.Name}: name the one node that it is for, --endpoints HOST:PORT (dengine cluster shows all of them)");
            });
        }
        _timeout.Validators.Add(result =>
        {
            if (result.Tokens.Count == 1 && !(double.TryParse(result.Tokens[0].Value, out double seconds) && seconds is > 0 and <= 3_600))
                result.AddError($"--timeout: found \"{result.Tokens[0].Value}\", allowed: more than 0, at most 3600 seconds");
        });
        command.Add(_endpoints);
        command.Add(_timeout);
        command.Add(_wait);
        command.Add(_json);
    }

    public bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    public ClusterClient Open(ParseResult parsed, Terminal terminal)
    {
        _ = Endpoints.TryParse(parsed.GetValue(_endpoints) ?? "", out IReadOnlyList<NodeAddress>? endpoints, out _);
        return new ClusterClient(endpoints!, TimeSpan.FromSeconds(parsed.GetValue(_timeout)), terminal.Warn) { Waits = parsed.GetValue(_wait) };
    }
}
