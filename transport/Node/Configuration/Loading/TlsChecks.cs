using DEngine.Configuration.Schema;
using DEngine.Engine;
using DEngine.Platform;
using DEngine.Tls;

namespace DEngine.Configuration.Loading;

/// <summary>Validates the <c>[tls]</c> section. A node never starts with less protection than its configuration requests.</summary>
internal static class TlsChecks
{
    public const string UsableFiles = "a certificate with its private key (PEM or PFX), and a CA certificate (PEM); see docs/operating/security.md";

    /// <returns>The certificates from the files, or null if no files are used or they cannot be loaded.</returns>
    public static CertificateSet? Run(DEngineOptions options, ConfigurationDiagnostics ledger)
    {
        TlsOptions tls = options.Tls;
        (string Field, string? Path)[] files = FilesOf(tls);
        if (!ledger.AreUsable(FieldPaths.EnableTls) || ledger.IsBroken(FieldPaths.Secret)) return null;
        if (!options.UsesTls)
        {
            if (tls.EnableMtls) ledger.ReportAcross(FieldPaths.EnableMtls, "true", $"true only with {FieldPaths.EnableTls} = true");
            if (tls.Certificates is not null) ledger.ReportAcross(FieldPaths.EnableTls, "false", "true, because certificates are set in code");
            foreach ((string field, _) in files.Where(file => file.Path is not null))
                ledger.Notice($"{field}: has no effect without {FieldPaths.EnableTls} = true");
            return null;
        }

        if (tls.AllowClearText)
            ledger.Notice($"{FieldPaths.AllowClearText}: anyone who can reach the port can connect without TLS, even as a cluster member; "
                + "disable this setting once all nodes and clients use TLS");
        if (options.Cluster.Secret is not null)
        {
            if (tls.Certificates is not null || files.Any(file => file.Path is not null))
                ledger.ReportAcross(FieldPaths.Secret, "a secret in addition to certificates", "either a secret or certificates; remove one of them");
            if (OpenSsl.IsMissing) ledger.ReportAcross(FieldPaths.Secret, $"that {OpenSsl.Needed("TLS")}", "a secret only with OpenSSL");
            return null;
        }

        if (tls.Certificates is { Current: var given })
        {
            if (given.Own is null || given.Authorities is null)
                ledger.ReportAcross(FieldPaths.EnableTls, "that the node certificate or the CA certificate is missing", "a node certificate and a CA");
            foreach ((string field, _) in files.Where(file => file.Path is not null))
                ledger.Notice($"{field}: has no effect, because certificates are set in code");
            return null;
        }

        if (!ledger.AreUsable(FieldPaths.Certificate, FieldPaths.Authority)
            || ledger.IsBroken(FieldPaths.PrivateKey) || ledger.IsBroken(FieldPaths.KeyPassword)) return null;
        string[] missing = [.. files.Where(file => file is (FieldPaths.Certificate or FieldPaths.Authority, null)).Select(file => file.Field)];
        if (missing.Length == 0) return LoadFiles(tls, ledger);
        ledger.ReportAcross(FieldPaths.EnableTls, "true",
            $"true only with {string.Join(" and ", missing)}; run `dengine certs init DIRECTORY HOST…` to create the files");
        return null;
    }

    /// <summary>
    /// Reports the certificate problems for which a starting node only logs a warning. A node without peers does not need a member certificate, only one that
    /// is currently valid.
    /// </summary>
    public static void CheckMembership(CertificateSet certificates, ClusterOptions cluster, ConfigurationDiagnostics ledger)
    {
        string?[] addresses = [cluster.AdvertiseAddress, cluster.InitialCluster.FirstOrDefault(member => member.Id == cluster.NodeId)?.Address];
        NodeCertificateFaults faults = NodeCertificateFaults.Of(certificates, NodeCertificateFaults.HostsIn(addresses));
        foreach (string fault in faults.All)
        {
            string found = $"the certificate in {certificates.CertificateFile} {fault}";
            if (cluster.InitialCluster.Count > 1 || fault == faults.Time)
                ledger.ReportAcross(FieldPaths.Certificate, $"that {found}", "a valid member certificate (see docs/reference/own-certificates.md)");
            else
                ledger.Notice($"{FieldPaths.Certificate}: no other node can join this one, because {found}");
        }
    }

    /// <summary>Returns the setting for the file that has caused a loading error.</summary>
    public static string FieldOf(IOException error, TlsOptions tls) => FilesOf(tls)
        .Where(file => TlsOptions.Expand(file.Path) is { Length: > 0 } path && Path.GetFullPath(path) == (error as TlsFileException)?.Path)
        .Select(file => file.Field).FirstOrDefault(FieldPaths.EnableTls);

    public static (string Field, string? Path)[] FilesOf(TlsOptions tls) =>
    [
        (FieldPaths.Certificate, tls.ServerCertificatePath),
        (FieldPaths.PrivateKey, tls.ServerPrivateKeyPath),
        (FieldPaths.KeyPassword, tls.ServerPrivateKeyPasswordPath),
        (FieldPaths.Authority, tls.CertificateAuthorityRootPath),
    ];

    private static CertificateSet? LoadFiles(TlsOptions tls, ConfigurationDiagnostics ledger)
    {
        try
        {
            return tls.Load().Current;
        }
        catch (IOException error)
        {
            ledger.ReportAcross(FieldOf(error, tls), $"that {error.Message}", UsableFiles);
            return null;
        }
    }
}
