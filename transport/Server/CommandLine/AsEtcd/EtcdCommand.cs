using System.Collections;
using System.CommandLine;
using System.Net;
using System.Reflection;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Etcd;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>
/// Runs a single member that is configured by etcd's flags and variables. It is invoked as <c>dengine etcd</c>, or by running the binary under the name etcd.
/// </summary>
internal sealed class EtcdCommand(Terminal terminal)
{
    public const string Name = "etcd";

    private const string Description = "Run a single-member cluster configured with etcd's flags and ETCD_* variables";

    /// <summary>Creates the command only for the list of commands. Flags in Go's syntax never reach the parser of the other commands.</summary>
    public static Command Build() => new(Name, Description);

    /// <summary>Returns whether the binary was started through a link or a copy that is named etcd.</summary>
    public static bool IsProgramName()
    {
        // When running on the runtime, .NET replaces the first argument with the assembly's path.
        const string OwnArguments = "/proc/self/cmdline";
        string program = File.Exists(OwnArguments) ? File.ReadAllText(OwnArguments).Split('\0')[0] : Environment.GetCommandLineArgs()[0];
        return Path.GetFileName(program) is Name or $"{Name}.exe";
    }

    public async Task<int> RunAsync(IReadOnlyList<string> words)
    {
        EtcdArguments given = new(
            words, Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
                .Select(variable => KeyValuePair.Create((string)variable.Key, (string?)variable.Value ?? "")));
        if (given.IsOn("help") || given.IsOn("version"))
        {
            terminal.Out.Write(given.IsOn("help") ? Help() : Version());
            return ExitCode.Done;
        }

        EtcdSettings settings = new(given);
        if (given.UnknownVariables.Count > 0)
        {
            terminal.Warn("ignoring environment variables that do not match an etcd flag: "
                + string.Join(", ", given.UnknownVariables.Select(ScreenText.Quote)));
        }

        if (given.Errors.Count > 0) return Reject(given.Errors);

        // This creates the data directory, which may be where a socket is to be created.
        ConfigurationResult configuration = ConfigurationLoader.Check(settings.Options);
        if (configuration.Options is not { } options) return Reject(configuration.Mistakes.Select(Describe));
        try
        {
            using EtcdSockets sockets = await EtcdSockets.OpenAsync(settings.ClientUrls, settings.MonitoringUrls).ConfigureAwait(false);
            UsePort(options.Cluster, sockets.ClientUrls);
            Terminal log = settings.LogsToStandardOutput ? terminal : terminal with { Out = terminal.Error };
            return await new NodeProcess(configuration with { Notices = [.. NoticesOf(sockets.ClientUrls)] }, options, log, settings.Level)
            {
                Sockets = sockets,
                Describe = Describe,
            }
                .RunAsync().ConfigureAwait(false);
        }
        catch (CommandFailedException unusable)
        {
            return terminal.Fail(unusable.ExitCode, unusable.Message);
        }

        string Describe(ConfigurationMistake error) =>
            EtcdSettings.FlagOf(error.Field) is { } flag ? $"{given.SourceOf(flag)}: found {error.Found}, allowed: {error.Allowed}" : error.ToString();
    }

    /// <summary>
    /// Uses the first TCP URL as the listen address. With only Unix domain sockets, the address keeps port 0. The node then picks a port for its name, and
    /// never listens on it.
    /// </summary>
    private static void UsePort(ClusterOptions cluster, IEnumerable<EtcdUrl> urls)
    {
        if (urls.FirstOrDefault(url => !url.IsUnix) is { } first) cluster.ListenAddress = first.Address;
    }

    private static IEnumerable<string> NoticesOf(IEnumerable<EtcdUrl> urls) =>
        urls.Where(url => url is { IsUnix: false, HasTls: false, Host.IsLoopback: false })
        .Select(url => $"{url}: {(IPAddress.TryParse(url.Host.Host, out _) ? "can be reached from other machines" : "may resolve to a network address")}. "
            + "Without TLS or authentication, anyone who can connect can read and write all data");

    /// <summary>Returns the version text. Scripts read the third word of the first line.</summary>
    private static string Version() =>
        $"etcd Version: {EtcdNode.Version}\nDEngine: "
        + $"{typeof(EtcdCommand).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion}\n";

    /// <summary>Returns the help text. It does not list rejected flags, because envtest passes a flag if a line of the help begins with it.</summary>
    private static string Help()
    {
        IEnumerable<string> rows = EtcdFlags.All.Where(flag => flag.Treatment != FlagTreatment.Refused)
            .GroupBy(flag => (flag.Treatment, flag.Note)).Select(row =>
            string.Concat(row.Select(flag => $"  --{flag.Name}{(flag.IsSwitch ? "" : " VALUE")}\n"))
            + $"      {(row.Key.Treatment == FlagTreatment.Ignored ? "Ignored. " : "")}{row.Key.Note}\n");
        return $"""
            Usage: dengine etcd [flags]

            {Description}. Running this program through a link named etcd does the same.
            Each flag has an environment variable, such as ETCD_DATA_DIR for --data-dir. Unlisted flags are rejected (docs/reference/etcd-flags.md).

            {string.Concat(rows)}
            """;
    }

    private int Reject(IEnumerable<string> errors)
    {
        foreach (string error in errors) terminal.Warn(error);
        return ExitCode.UsageError;
    }
}
