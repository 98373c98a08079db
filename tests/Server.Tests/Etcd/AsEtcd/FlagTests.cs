using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;
using DEngine.Server.CommandLine.AsEtcd;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Etcd.AsEtcd;

/// <summary>How etcd's flags and environment variables are translated. No node is started.</summary>
public sealed partial class FlagTests : IDisposable
{
    private const string Tls = "--cert-file=c --key-file=k --trusted-ca-file=a --client-cert-auth";

    private readonly ScratchDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("--no-such-flag value", "'--no-such-flag' is not a known etcd flag")]
    [InlineData("grpc-proxy start", "'grpc-proxy' is not a flag")]
    [InlineData("--client-cert-auth false", "'false' is not a flag")]
    [InlineData("--name", "--name needs a value")]
    [InlineData("--unsafe-no-fsync=yes", "allowed: true or false")]
    [InlineData("--client-crl-file=revoked.crl", "--client-crl-file is not supported")]
    [InlineData("--tls-min-version TLS1.1", "allowed: TLS1.2 or TLS1.3")]
    [InlineData("--feature-gates=InitialCorruptCheck=true,SetMemberLocalAddr=true", "other feature gates are not supported")]
    [InlineData("--feature-gates=InitialCorruptCheck", "allowed: NAME=true")]
    [InlineData("--experimental-peer-skip-client-san-verification", "--experimental-peer-skip-client-san-verification is not supported")]
    [InlineData("--force-new-cluster", "dengine recover")]
    [InlineData("--enable-grpc-gateway=false", "cannot be disabled")]
    [InlineData("--initial-cluster=a=http://a:2380,b=http://b:2380", "allowed: one member")]
    [InlineData("--initial-cluster-state=existing", "has no data")]
    [InlineData("--listen-client-urls=127.0.0.1:2379", "such as http://127.0.0.1:2379")]
    [InlineData("--listen-client-urls=https://127.0.0.1:2379", "TLS configuration is missing --cert-file, --key-file, --trusted-ca-file, --client-cert-auth")]
    [InlineData("--listen-client-urls=https://127.0.0.1:2379 --cert-file=c --key-file=k --trusted-ca-file=a",
        "TLS configuration is missing --client-cert-auth")]
    [InlineData("--client-cert-auth", "http://localhost:2379 would be open without TLS")]
    [InlineData($"--listen-client-urls=https://127.0.0.1:2379,unix://etcd.sock {Tls}", "unix://etcd.sock would be open without TLS")]
    [InlineData("--listen-metrics-urls=https://127.0.0.1:2381", "URLs without TLS")]
    [InlineData("--max-request-bytes=33554432", "allowed: 1 to 16777216")]
    [InlineData("--quota-backend-bytes=8G", "allowed: a whole number")]
    [InlineData("--auto-compaction-retention=1d", "hours, or a duration")]
    [InlineData("--log-outputs=etcd.log", "redirect the output")]
    public void A_flag_that_cannot_be_honored_is_rejected_with_the_reason(string line, string text) =>
        Assert.Contains(Read(line).Given.Errors, error => error.Contains(text, StringComparison.Ordinal));

    [Theory]
    [InlineData("--enable-v2=false --auto-tls=0 --proxy off --wal-dir= --auth-token simple --tls-min-version=TLS1.2")]
    [InlineData("--initial-cluster=a=http://a:2380,a=http://b:2380 --initial-cluster-state new --experimental-initial-corrupt-check=true")]
    [InlineData("--log-package-levels *=NOTICE -log-level panic --snapshot-count=10000 --listen-client-urls http://[::]:0")]
    [InlineData("--peer-cert-file=c --peer-key-file=k --peer-trusted-ca-file=a --peer-client-cert-auth=true --feature-gates=InitialCorruptCheck=true")]
    public void A_flag_that_requires_no_change_in_behavior_is_accepted(string line)
    {
        (EtcdArguments given, EtcdSettings settings) = Read(line);

        Assert.Empty(given.Errors);
        Assert.Empty(ConfigurationLoader.Check(settings.Options).Mistakes);
    }

    [Fact]
    public void No_flag_about_TLS_authentication_or_durability_is_ignored() =>
        Assert.DoesNotContain(EtcdFlags.All, flag => flag.Treatment == FlagTreatment.Ignored && AboutSafety().IsMatch(flag.Name));

    [Fact]
    public void Limits_and_durability_become_settings()
    {
        DEngineOptions options = Read(
            "--quota-backend-bytes 8589934592 --max-request-bytes=10485760 --auth-token-ttl=60 "
                + "--experimental-watch-progress-notify-interval=1m30s --unsafe-no-fsync").Settings.Options;

        Assert.Equal(
            (8L << 30, 10 << 20, 60, 90_000, PersistenceStrategy.MemFirst),
            (options.Store.MaxBytes, options.Limits.MaxValueBytes, options.Auth.TokenTtlSecs, options.Watch.HeartbeatIntervalMs, options.Persistence.Strategy));
        Assert.Equal(PersistenceStrategy.DiskFirst, Read("--unsafe-no-fsync=false").Settings.Options.Persistence.Strategy);
    }

    [Theory]
    [InlineData("--name=none", 0, 0)]
    [InlineData("--auto-compaction-retention=2", 120, 0)]
    [InlineData("--auto-compaction-retention=10s", 1, 0)]
    [InlineData("--auto-compaction-mode=revision --auto-compaction-retention=1000", 0, 1000)]
    public void History_is_kept_at_least_as_long_as_requested(string line, int minutes, long revisions)
    {
        KeyValueStoreOptions store = Read(line).Settings.Options.Store;

        Assert.Equal((minutes, revisions), (store.KeepMinutes, store.KeepRevisions));
    }

    [Fact]
    public void Revision_based_compaction_runs_every_five_minutes_as_in_etcd() => Assert.Equal(
        TimeSpan.FromMinutes(5),
        EngineSettings.ToNode(Read("--auto-compaction-mode=revision --auto-compaction-retention=9").Settings.Options).Store.HistoryRevisionsInterval);

    [Fact]
    public void The_minimum_TLS_version_becomes_a_setting() => Assert.Equal(
        TlsVersion.Tls13, Read($"--listen-client-urls=https://127.0.0.1:2379 {Tls} --tls-min-version=TLS1.3").Settings.Options.Tls.MinVersion);

    [Theory]
    [InlineData("http://0.0.0.0:2379,http://127.0.0.1:2381", "::")]
    [InlineData("http://0.0.0.0:2379,http://[::1]:2379", "0.0.0.0")]
    [InlineData("http://127.0.0.1:2379", "127.0.0.1")]
    public async Task The_wildcard_of_IPv4_means_both_families_unless_its_port_is_shared(string urls, string address)
    {
        IReadOnlyList<EtcdUrl> all = Read($"--listen-client-urls={urls}").Settings.ClientUrls;

        Assert.Equal(address, Assert.Single(await EtcdSockets.AddressesOfAsync(all[0], all)).ToString());
    }

    [Fact]
    public void A_flag_overrides_its_variable_and_unknown_variables_cause_no_error()
    {
        EtcdArguments given = new(["--name", "flag"], new Dictionary<string, string>
        {
            ["ETCD_NAME"] = "variable",
            ["ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL"] = "5s",
            ["ETCD_WAL_DIR"] = "",
            ["ETCD_VERSION"] = "3.5.24",
            ["ETCDCTL_API"] = "3",
        });
        EtcdSettings settings = new(given);

        Assert.Empty(given.Errors);
        Assert.Equal(["ETCD_VERSION"], given.UnknownVariables);
        Assert.Equal((Path.GetFullPath("flag.etcd"), 5000), (settings.Options.Cluster.DbRootDir, settings.Options.Watch.HeartbeatIntervalMs));
        Assert.Equal("http://localhost:2379", Assert.Single(settings.ClientUrls).ToString());
    }

    [FactWith("etcd")]
    public async Task The_table_has_every_flag_in_the_help_of_a_real_etcd()
    {
        using Tool help = new(Programs.Find("etcd")!, ["--help"]);
        _ = await help.EndAsync();
        string[] names = [.. FlagInHelp().Matches(help.Out + help.Error).Select(match => match.Groups[1].Value)];

        Assert.Contains("data-dir", names);
        Assert.All(names, name => Assert.NotNull(EtcdFlags.Find(name)));
    }

    [GeneratedRegex("tls|cert|key-file|ca-file|crl|cipher|auth|bcrypt|cors|whitelist|fsync|corrupt|hash|force|wal-dir|mlock")]
    private static partial Regex AboutSafety();

    [GeneratedRegex(@"^\s+--([a-z0-9-]+)", RegexOptions.Multiline)]
    private static partial Regex FlagInHelp();

    private (EtcdArguments Given, EtcdSettings Settings) Read(string line)
    {
        EtcdArguments given = new(["--data-dir", _directory.Path, .. line.Split(' ')], []);
        return (given, new EtcdSettings(given));
    }
}
