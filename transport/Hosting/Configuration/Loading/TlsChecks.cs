using DEngine.Configuration.Schema;

namespace DEngine.Configuration.Loading;

/// <summary>What <c>[tls]</c> needs. A node never starts with less protection than it is asked for.</summary>
internal static class TlsChecks
{
    public const string UsableFiles = "a certificate with its key (PEM or PFX) and its authority (PEM); `dengine certs init DIRECTORY HOST…` makes them";

    public static void Run(TlsOptions tls, ConfigurationLedger ledger)
    {
        (string Field, string? Path)[] files =
        [
            (FieldPaths.Certificate, tls.ServerCertificatePath),
            (FieldPaths.PrivateKey, tls.ServerPrivateKeyPath),
            (FieldPaths.KeyPassword, tls.ServerPrivateKeyPasswordPath),
            (FieldPaths.Authority, tls.CertificateAuthorityRootPath),
        ];
        if (!ledger.AreUsable(FieldPaths.EnableTls)) return;
        if (!tls.EnableTls)
        {
            if (tls.EnableMtls) ledger.ReportAcross(FieldPaths.EnableMtls, "true", $"true only with {FieldPaths.EnableTls} = true");
            if (tls.Certificates is not null) ledger.ReportAcross(FieldPaths.EnableTls, "false", "true, because certificates are given");
            foreach ((string field, _) in files.Where(file => file.Path is not null)) ledger.Notice($"{field}: has no effect without {FieldPaths.EnableTls} = true");
            return;
        }

        if (tls.AllowClearText)
            ledger.Notice($"{FieldPaths.AllowClearText}: whoever reaches the port gets in without TLS, also as a peer; turn it off when all nodes and clients use TLS");
        if (tls.Certificates is { Current: var given })
        {
            if (given.Own is null || given.Authorities is null)
                ledger.ReportAcross(FieldPaths.EnableTls, "certificates without the node's own, or without an authority", "both of them");
            foreach ((string field, _) in files.Where(file => file.Path is not null)) ledger.Notice($"{field}: has no effect, because certificates are given in code");
            return;
        }

        if (!ledger.AreUsable(FieldPaths.Certificate, FieldPaths.Authority) || ledger.IsBroken(FieldPaths.PrivateKey) || ledger.IsBroken(FieldPaths.KeyPassword)) return;
        string[] missing = [.. files.Where(file => file is (FieldPaths.Certificate or FieldPaths.Authority, null)).Select(file => file.Field)];
        if (missing.Length > 0)
            ledger.ReportAcross(FieldPaths.EnableTls, "true", $"true only with {string.Join(" and ", missing)}; `dengine certs init DIRECTORY HOST…` makes the files");
        else
            CheckFiles(tls, ledger);
    }

    private static void CheckFiles(TlsOptions tls, ConfigurationLedger ledger)
    {
        try
        {
            _ = tls.Load();
        }
        catch (IOException error)
        {
            ledger.ReportAcross(FieldPaths.EnableTls, $"true, but {error.Message}", UsableFiles);
        }
    }
}
