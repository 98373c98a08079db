using System.Diagnostics.Metrics;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Network.Tls;
using DEngine.Protocol.Primitives;
using DEngine.Threads;
using DEngine.Tls;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>
/// Manages a node's TLS certificates. It reloads changed files unless they introduce a new kind of fault, and warns about certificates that other nodes will
/// reject, now or soon.
/// </summary>
internal sealed partial class NodeTls
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromDays(1);
    private static readonly TimeSpan WarningLeadMax = TimeSpan.FromDays(30);
    private static readonly TimeSpan CriticalLeadMax = TimeSpan.FromDays(3);

    private readonly TlsCertificates _certificates;
    private readonly uint _node;
    private readonly ILogger _log;
    private readonly Func<NodeId, IReadOnlyCollection<string>> _hostsOf;
    private CertificateSet? _reported;
    private string? _trouble;
    private string? _reportedTrouble;
    private DateTime _warnsAt;

    /// <summary>The certificate authority that expires first among those in the chain of the node's certificate.</summary>
    private volatile X509Certificate2? _authority;

    /// <exception cref="ConfigurationException">A file has become unusable since it was checked.</exception>
    public NodeTls(DEngineOptions options, ILogger log, Func<NodeId, IReadOnlyCollection<string>> hostsOf)
    {
        TlsOptions tls = options.Tls;
        try
        {
            _certificates = Load(options);
        }
        catch (IOException error)
        {
            throw new ConfigurationException(
                [new ConfigurationMistake("start", null, TlsChecks.FieldOf(error, tls), error.Message, TlsChecks.UsableFiles)], error);
        }

        (_node, _log, _hostsOf) = (options.Cluster.NodeId, log, hostsOf);
        TlsVersions versions = new(RequiresTls13: tls.MinVersion == TlsVersion.Tls13);
        Dialing = new TlsDialing(_certificates) { IsNode = true, AllowsClearText = tls.AllowClearText, Versions = versions };
        Acceptor = new TlsAcceptor(_certificates, hostsOf) { RequirementFor = RequirementFor, AllowsClearText = tls.AllowClearText, Versions = versions };

        CertificateRequirement? RequirementFor(IPAddress client) =>
            options.Cluster.Secret is not null ? CertificateRequirement.Secret
            : tls.EnableMtls ? CertificateRequirement.MutualTls
            : options.Cluster.Insecure || tls.IsLocal(client) ? null
            : CertificateRequirement.RemoteClient;
    }

    public TlsDialing Dialing { get; }

    public TlsAcceptor Acceptor { get; }

    /// <summary>Describes a certificate with less than three days and less than a tenth of its lifetime left. Null if there is none.</summary>
    public string? ImminentExpiry => (
        from watched in Watched()
        let left = RemainingLifetimeOf(watched.Certificate)
        where left < CriticalLeadMax && left <= LifetimeOf(watched.Certificate) / 10
        let verb = left > TimeSpan.Zero ? "expires" : "expired"
        select $"The {OwnerOf(watched.Whose)}'s TLS certificate {verb} on {CertificateChecks.Show(watched.Certificate.NotAfter)}.").FirstOrDefault();

    /// <summary>Loads a node's certificates, or derives them from the secret. The host names matter only to clients that do not have the secret.</summary>
    /// <exception cref="IOException">A file cannot be used.</exception>
    public static TlsCertificates Load(DEngineOptions options)
    {
        if (options.Cluster.Secret is not { } secret) return options.Tls.Load();
        string[] hosts = [.. new ListenPolicy(options).OwnHosts, .. HostsType.HostsIn(options.Cluster.AllowedHosts), "localhost", "127.0.0.1", "::1"];
        return new TlsCertificates(ClusterSecret.Parse(secret, FieldPaths.Secret).Issue([.. hosts.Except([HostsType.Any, "0.0.0.0", "::"])]));
    }

    public void Start(Meter meter, Task stopped, Action<Exception> onFatal)
    {
        _certificates.AddReloadValidator(ValidateReload);
        Report();
        _ = meter.CreateObservableGauge("dengine_tls_expiry_seconds", () => Observe(RemainingLifetimeOf), "s",
            "Time until the certificate of the node, or of its certificate authority (CA), expires");
        _ = meter.CreateObservableGauge("dengine_tls_lifetime_seconds", () => Observe(LifetimeOf), "s",
            "Total validity period of the certificate of the node, or of its certificate authority (CA)");
        _ = VitalTask.RunAsync(() => WatchAsync(stopped), onFatal);
    }

    private async Task WatchAsync(Task stopped)
    {
        while (!await stopped.EndsWithinAsync(CheckInterval).ConfigureAwait(false))
        {
            // Report a problem only after seeing it twice, because a certificate and its key are not replaced at the same instant.
            string? trouble = _certificates.Refresh();
            if (trouble == _trouble && trouble != _reportedTrouble)
            {
                _reportedTrouble = trouble;
                if (trouble is not null) LogUnusable(_log, _node, trouble);
            }

            _trouble = trouble;
            Report();
        }

        _certificates.RemoveReloadValidator(ValidateReload);
    }

    /// <summary>
    /// Returns why a new certificate must not replace the current one, or null if it may. Nodes often share their files, so a renewal that other nodes reject
    /// would disconnect all of them at the same time.
    /// </summary>
    private string? ValidateReload(CertificateSet present, CertificateSet next) => FaultsOf(next).FindNewFaultComparedWith(FaultsOf(present)) is { } fault
        ? $"the certificate {(next.CertificateFile is { } file ? $"in {file}" : "given in code")} {fault}"
        : null;

    private NodeCertificateFaults FaultsOf(CertificateSet set) => NodeCertificateFaults.Of(set, _hostsOf(new NodeId(_node)));

    private void Report()
    {
        CertificateSet set = _certificates.Current;
        X509Certificate2 own = set.Own!.TargetCertificate;
        if (set != _reported)
        {
            (_reported, _warnsAt) = (set, DateTime.MinValue);
            (string name, string until) = (CertificateChecks.Show(own.Subject), CertificateChecks.Show(own.NotAfter));
            LogLoaded(_log, _node, name, own.SerialNumber, until, set.Authorities!.Count);
            _authority = NodeCertificateFaults.PathOf(set).Certificates.Skip(1).MinBy(certificate => certificate.NotAfter);
            if (FaultsOf(set).All.FirstOrDefault() is { } problem) LogWillBeRefused(_log, _node, problem, set.CertificateFile ?? "it");
        }

        if (DateTime.UtcNow < _warnsAt) return;
        foreach ((string whose, X509Certificate2 certificate) in Watched().Where(watched => ExpiresSoon(watched.Certificate)))
        {
            _warnsAt = DateTime.UtcNow + WarningInterval;
            LogExpires(_log, _node, OwnerOf(whose), CertificateChecks.Show(certificate.NotAfter));
        }
    }

    /// <summary>
    /// Returns whether a certificate is close enough to expiry for a warning. The threshold depends on its lifetime, because a one-day certificate is renewed
    /// when a third of its lifetime is left, and must not cause a warning before that.
    /// </summary>
    private static bool ExpiresSoon(X509Certificate2 certificate) =>
        RemainingLifetimeOf(certificate) is var left && left < WarningLeadMax && left < LifetimeOf(certificate) / 5;

    /// <summary>Turns the value of the metrics' label into the term that messages use.</summary>
    private static string OwnerOf(string label) => label == "authority" ? "CA" : label;

    private static TimeSpan LifetimeOf(X509Certificate2 certificate) => certificate.NotAfter.ToUniversalTime() - certificate.NotBefore.ToUniversalTime();

    private static TimeSpan RemainingLifetimeOf(X509Certificate2 certificate) => certificate.NotAfter.ToUniversalTime() - DateTime.UtcNow;

    private IEnumerable<(string Whose, X509Certificate2 Certificate)> Watched()
    {
        yield return ("node", _certificates.Current.Own!.TargetCertificate);
        if (_authority is { } authority) yield return ("authority", authority);
    }

    private IEnumerable<Measurement<long>> Observe(Func<X509Certificate2, TimeSpan> time) => Watched().Select(
        watched => new Measurement<long>((long)time(watched.Certificate).TotalSeconds, new KeyValuePair<string, object?>("certificate", watched.Whose)));

    [LoggerMessage(440, LogLevel.Information,
        "[Node {Node}] TLS uses the certificate \"{Subject}\" (serial {Serial}, valid until {Until}); trusted certificate authorities: {Authorities}")]
    private static partial void LogLoaded(ILogger logger, uint node, string subject, string serial, string until, int authorities);

    [LoggerMessage(441, LogLevel.Warning, "[Node {Node}] Cannot reload the TLS certificates, and continues to use the previous ones: {Trouble}")]
    private static partial void LogUnusable(ILogger logger, uint node, string trouble);

    [LoggerMessage(442, LogLevel.Warning, "[Node {Node}] Other nodes will reject this node: its certificate {Problem}. Replace {File}; no restart is needed")]
    private static partial void LogWillBeRefused(ILogger logger, uint node, string problem, string file);

    [LoggerMessage(443, LogLevel.Warning,
        "[Node {Node}] The {Whose}'s certificate is valid until {Until}, and new TLS connections fail after that. Replace it; no restart is needed")]
    private static partial void LogExpires(ILogger logger, uint node, string whose, string until);
}
