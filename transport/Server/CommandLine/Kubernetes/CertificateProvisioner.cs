using System.Security.Cryptography;
using System.Text.Json.Nodes;
using DEngine.Server.CommandLine.Certificates;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>
/// Maintains the Helm chart's two Secrets from inside the cluster. The certificate authority (CA) is written once and never changed. Every write fails
/// with a conflict if another writer came first, so concurrent runs end with one CA and a node certificate that it issued.
/// </summary>
internal sealed class CertificateProvisioner(KubernetesApi api, string statefulSet, string[] hosts, TextWriter output)
{
    /// <summary>The same lifetime as in the chart's certificates.yaml.</summary>
    private const int AuthorityDays = 7300;

    private const string AuthorityCertificate = "ca.pem", AuthorityKey = "ca-key.pem", NodeCertificate = "node.pem", NodeKey = "node-key.pem";

    private readonly string _authorityName = $"{statefulSet}-authority", _nodeName = $"{statefulSet}-node", _stateName = $"{statefulSet}-state";

    /// <exception cref="HttpRequestException">A request failed. After a conflict, call the method again.</exception>
    /// <exception cref="CommandFailedException">The CA is lost or unusable, which only the operator can fix.</exception>
    public async Task ProvisionAsync(CancellationToken cancellationToken)
    {
        // These objects are read in the reverse order of their creation, so that a concurrent first run is never mistaken for a lost CA.
        JsonNode? state = await api.FindConfigMapAsync(_stateName, cancellationToken).ConfigureAwait(false);
        JsonNode? set = await api.FindStatefulSetAsync(statefulSet, cancellationToken).ConfigureAwait(false);
        ChartSecret? node = await FindAndProtectAsync(_nodeName, cancellationToken).ConfigureAwait(false);
        ChartSecret? authority = await FindAndProtectAsync(_authorityName, cancellationToken).ConfigureAwait(false);
        if (authority is null)
        {
            if (node is not null) throw LostAuthority($"set tls.secret={_nodeName} to keep using the current node certificate");

            // The ConfigMap records that the cluster has formed, which needs a CA. Unlike readiness, it outlasts the pods.
            if (state is not null || (int?)set?["status"]?["readyReplicas"] > 0)
                throw LostAuthority($"delete the StatefulSet {statefulSet} and the ConfigMap {_stateName}, and sync again to create a new CA");
            authority = await CreateAuthorityAsync(cancellationToken).ConfigureAwait(false);
        }

        if (node is not null && node[AuthorityCertificate].Contains(authority[AuthorityCertificate].Trim(), StringComparison.Ordinal)
            && !NodeCertificateRenewal.IsDue(node[NodeCertificate], hosts, DateTimeOffset.UtcNow))
        {
            output.WriteLine($"the certificates in {_authorityName} and {_nodeName} are up to date");
            return;
        }

        (string, string)[] entries = IssueNodeCertificate(authority);
        await (node is null
            ? api.CreateSecretAsync(_nodeName, ChartSecret.Manifest(_nodeName, statefulSet, entries), cancellationToken)
            : api.PatchSecretAsync(_nodeName, node.RenewalPatch(entries), cancellationToken)).ConfigureAwait(false);
        output.WriteLine($"stored a new node certificate in the Secret {_nodeName}");
    }

    /// <returns>Null if the Secret is absent or empty.</returns>
    private async Task<ChartSecret?> FindAndProtectAsync(string name, CancellationToken cancellationToken)
    {
        if (await api.FindSecretAsync(name, cancellationToken).ConfigureAwait(false) is not { } found) return null;
        ChartSecret secret = new(found);
        if (secret.IsEmpty) return null;
        if (secret.IsProtected) return secret;
        secret = new ChartSecret(await api.PatchSecretAsync(name, secret.ProtectionPatch(), cancellationToken).ConfigureAwait(false));
        output.WriteLine($"protected the Secret {name} from pruning");
        return secret;
    }

    private async Task<ChartSecret> CreateAuthorityAsync(CancellationToken cancellationToken)
    {
        using CertificateAuthority authority = new(DateTimeOffset.UtcNow - CertificateTerms.Backdating, DateTimeOffset.UtcNow.AddDays(AuthorityDays));
        JsonObject manifest = ChartSecret.Manifest(
            _authorityName, statefulSet, [(AuthorityCertificate, authority.Root.Certificate), (AuthorityKey, authority.Root.Key)]);
        ChartSecret created = new(await api.CreateSecretAsync(_authorityName, manifest, cancellationToken).ConfigureAwait(false));
        output.WriteLine($"created a certificate authority (CA) in the Secret {_authorityName}");
        return created;
    }

    private (string Name, string Text)[] IssueNodeCertificate(ChartSecret secret)
    {
        try
        {
            using CertificateAuthority authority = CertificateAuthority.Load(secret[AuthorityCertificate], secret[AuthorityKey])
                ?? throw UnusableAuthority($"{AuthorityKey} is not the private key of a CA certificate in {AuthorityCertificate}");
            DateTimeOffset now = DateTimeOffset.UtcNow, until = now.AddDays(CertificateTerms.DaysDefault);
            if (authority.Until <= now) throw UnusableAuthority($"the CA certificate expired on {CertificateChecks.Show(authority.Until.UtcDateTime)}");
            if (authority.Until < until) until = authority.Until;
            IssuedCertificate issued = authority.Issue("dengine node", hosts, now - CertificateTerms.Backdating, until);
            return [(AuthorityCertificate, secret[AuthorityCertificate]), (NodeCertificate, issued.Certificate), (NodeKey, issued.Key)];
        }
        catch (CryptographicException error)
        {
            throw UnusableAuthority(error.Message);
        }
    }

    private CommandFailedException LostAuthority(string alternative) => new(
        ExitCode.UsageError,
        $"the Secret {_authorityName} is missing, and a new certificate authority (CA) would lock out all clients. Restore the Secret, or {alternative}");

    private CommandFailedException UnusableAuthority(string reason) => new(
        ExitCode.UsageError, $"the Secret {_authorityName} cannot issue a node certificate: {reason}. Restore the Secret, or store a valid CA in it");
}
