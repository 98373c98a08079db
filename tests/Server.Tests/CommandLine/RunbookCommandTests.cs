using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Kubernetes.Chart;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Tls;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>Runs the commands of the runbook and the alerts with the runbook's environment variables, under mutual TLS and authentication.</summary>
public sealed partial class RunbookCommandTests
{
    /// <summary>The text refers to these commands by name, and does not tell the operator to run them.</summary>
    private static readonly string[] Mentions = ["accept-loss", "machine", "recover"];

    /// <summary>These need a server's files or its monitoring port, so only their syntax is checked.</summary>
    private static readonly string[] SyntaxOnly = ["check ", "recover ", "reset ", "wal ", "ready "];

    /// <summary>On a healthy cluster, these may find nothing to change, and exit with 1.</summary>
    private static readonly string[] Repairs =
    [
        "delete ", "join ", "promote ", "replace ", "transfer", "machine adopt ", "machine cancel ", "machine drop ", "machine give-up ",
        "machine raise ", "machine remove-handler ", "machine retry ", "machine skip",
    ];

    [Fact]
    public async Task Every_command_is_valid_as_printed_and_routine_commands_succeed()
    {
        using ScratchDirectory archive = new(), files = new();
        await using TlsCluster cluster = new()
        {
            Application = new Till().Services,
            ConfigureNode = options => options.Backup = new BackupOptions { To = archive.Path, IntervalSecs = 1 },
        };
        await cluster.StartAsync(2);
        await SecuredNode.SecureAsync(cluster.Nodes[1].Client.Auth);
        await Waiting.UntilAsync(() => cluster.Nodes.Running.Any(node => node.Metrics.BackupRevision > 0));
        using BackupArchive backups = new(archive.Path);

        string runbook = await File.ReadAllTextAsync(Helm.PathOf("docs", "operating", "runbook.md"));
        string alerts = await File.ReadAllTextAsync(Helm.PathOf("examples", "monitoring", "alerts.yml"));
        Dictionary<string, string> placeholders = new(StringComparer.Ordinal)
        {
            ["HOST1:9081,HOST2:9081,HOST3:9081"] = string.Join(',', cluster.Nodes.Endpoints),
            ["/etc/dengine-tls/ca.pem"] = cluster.PathOf("ca.pem"),
            ["/etc/dengine-tls/node.pem"] = cluster.PathOf("n1.pem"),
            ["/etc/dengine-tls/node-key.pem"] = cluster.PathOf("n1-key.pem"),
            ["HOST:PORT"] = cluster.Nodes.Endpoints[1],
            ["HOST:8081"] = cluster.Nodes.Endpoints[1],
            ["LEADER:9081"] = cluster.Nodes.Endpoints[0],
            ["ARCHIVE"] = archive.Path,
            ["ID"] = (await backups.ListAsync())[0].History,
            ["FILE"] = Path.Combine(files.Path, "file"),
            ["new"] = Path.Combine(files.Path, "new"),
            ["new/ca.pem"] = cluster.PathOf("ca.pem"),
            ["new/client.pem"] = cluster.PathOf("client.pem"),
            ["new/client-key.pem"] = cluster.PathOf("client-key.pem"),
            ["NAME"] = Till.Name,
            ["HANDLER"] = "Printer:Printed",
            ["N"] = "2",
            ["NODE"] = "2",
            ["ENTRY"] = "1",
            ["INDEX"] = "1",
            ["POSITION"] = "1",
        };
        Dictionary<string, string> environment = Variable().Matches(runbook).ToDictionary(set => set.Groups[1].Value, set => Fill(set.Groups[2].Value));
        environment["DENGINE_PASSWORD"] = SecuredNode.PasswordOf("root");

        string[] commands = [.. Command().Matches(runbook + alerts.Replace("{{ $labels.machine }}", "NAME", StringComparison.Ordinal))
            .Select(found => found.Groups["command"].Value.Trim()).Distinct().Except(Mentions)];
        Assert.Contains("machine raise NAME", commands);
        List<string> failures = [];
        foreach (string command in commands)
        {
            using StringWriter output = new();
            Terminal terminal = new(output, output) { Variable = environment.GetValueOrDefault };
            int exitCode = await DEngineCommandLine.RunAsync([.. command.Split(' ').Select(Fill)], terminal).WaitAsync(RealCluster.WaitLimit);

            bool works = SyntaxOnly.Any(verb => command.StartsWith(verb, StringComparison.Ordinal))
                ? !output.ToString().Contains("for usage", StringComparison.Ordinal)
                : exitCode == ExitCode.Done || (exitCode == ExitCode.No && Repairs.Any(verb => command.StartsWith(verb, StringComparison.Ordinal)));
            if (!works) failures.Add($"dengine {command} exited with {exitCode}: {output}");
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));

        string Fill(string word) => placeholders.GetValueOrDefault(word, word);
    }

    [GeneratedRegex(@"\b(DENGINE_\w+)=(\S+)")]
    private static partial Regex Variable();

    /// <summary>Matches a command in backticks, or on a line of a code block.</summary>
    [GeneratedRegex(@"`dengine (?<command>[^`]+)`|^ {4,}(?:(?:docker|kubectl) .* )?dengine (?<command>[^#\n]+)", RegexOptions.Multiline)]
    private static partial Regex Command();
}
