using System.CommandLine;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine;

/// <summary>Runs one node without a configuration file, in a temporary directory that is deleted on exit.</summary>
internal sealed class DevCommand(Terminal terminal)
{
    /// <summary>The first of the endpoints that other commands use by default.</summary>
    private const string AddressDefault = "127.0.0.1:9081";

    private readonly Option<string> _listen = new("--listen")
    {
        Description = "The address to listen on. A port without a host uses 127.0.0.1, and port 0 picks a free port",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => AddressDefault,
    };

    private readonly Option<bool> _insecure = new("--insecure")
    {
        Description = "Allow an address that other machines can reach. Anyone who can connect can then read and write all data",
    };

    public Command Build()
    {
        Command command = new("dev", "Run a development node that needs no configuration and deletes its data on exit") { _listen, _insecure };
        command.SetAction((parsed, _) => RunAsync(parsed.GetRequiredValue(_listen), parsed.GetValue(_insecure)));
        return command;
    }

    private async Task<int> RunAsync(string given, bool isInsecure)
    {
        string address = given.All(char.IsAsciiDigit) ? $"127.0.0.1:{given}" : given;
        if (!NodeAddress.TryParse(address, out _) && !AddressType.HasPortZero(address))
            return terminal.Fail(ExitCode.UsageError, $"--listen: found {ScreenText.Quote(given)}, allowed: HOST:PORT or PORT, such as {AddressDefault}");
        if (!isInsecure && !new NodeAddress(AddressType.HostOf(address)!, 1).IsLoopback)
            return terminal.Fail(ExitCode.UsageError, $"--listen: other machines may reach {address}, and could read and write all data. "
                + "Use a loopback address, add --insecure, or run `dengine start` with cluster.secret");
        try
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-dev-");
            try
            {
                return await RunAsync(address, directory.FullName, isInsecure).ConfigureAwait(false);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return terminal.Fail(ExitCode.UsageError,
                $"dev: cannot create or remove a temporary directory in {Path.GetTempPath()} (set TMPDIR to use another location): {e.Message}");
        }
    }

    private async Task<int> RunAsync(string address, string directory, bool isInsecure)
    {
        // A member's address must be one that can be connected to, so replace a wildcard.
        int colon = address.LastIndexOf(':');
        string host = address[..colon] switch { "0.0.0.0" => "127.0.0.1", "[::]" => "[::1]", var named => named };
        ClusterMember member = new() { Id = 1, Address = host + address[colon..] };
        ConfigurationResult configuration = ConfigurationLoader.Check(new DEngineOptions
        {
            Cluster =
            {
                NodeId = 1,
                ListenAddress = address,
                Insecure = isInsecure,
                InitialCluster = [member],
                DbRootDir = Path.Combine(directory, "db"),
                LogDir = Path.Combine(directory, "logs"),
            },
        });
        if (configuration.Options is not { } options)
            return terminal.Fail(ExitCode.UsageError, string.Join('\n', configuration.Mistakes));

        return await new NodeProcess(configuration, options, terminal, LogLevel.Warning)
        {
            Describe = error => $"dengine: dev cannot listen on {error.Found}. "
                + "Choose another address with --listen HOST:PORT, or --listen 0 for any free port",
            IsTemporary = true,
            ReadyMessage = () => WelcomeText(member.Address),
        }.RunAsync().ConfigureAwait(false);
    }

    private static string WelcomeText(string address)
    {
        string endpoints = address == AddressDefault ? "" : $" -e {address}";
        return $$"""

            One node is ready on {{address}}. Ctrl+C stops it, and deletes its data. In another terminal, try:

              dengine put greeting hello --ttl 60{{endpoints}}
              dengine get greeting{{endpoints}}
              dengine watch greeting{{endpoints}}

              curl http://{{address}}/put -d '{"key":"greeting","value":"hi"}'
              curl 'http://{{address}}/get?key=greeting'
              curl -N 'http://{{address}}/watch?key=greeting'

              etcdctl --endpoints {{address}} get greeting

              // C#, with the package DEngine.Client and using DEngine;
              await using var store = DEngineClient.Connect("{{address}}");
              await store.PutAsync("greeting", "hello");

            The web UI is at http://{{address}}/ui

            """;
    }
}
