using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Processes;
using DEngine.Tls;

namespace DEngine.Server.Tests.Tls;

/// <summary>PFX files, and PEM keys with a password.</summary>
public sealed class KeyPasswordTests : IDisposable
{
    private const string Password = " pässword, too ";

    /// <summary>Self-signed, and trusted by nothing. Its key follows, as "openssl ec -aes256" and "-des3" write it.</summary>
    private const string Sample = """
        -----BEGIN CERTIFICATE-----
        MIIBHjCBxQIUQUS/3cRyJUPhEZrZ4snozOBPnU4wCgYIKoZIzj0EAwIwETEPMA0G
        A1UEAwwGc2FtcGxlMCAXDTI2MTIyOTA1MTEzOFoYDzIxMjYxMjA1MDUxMTM4WjAR
        MQ8wDQYDVQQDDAZzYW1wbGUwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAS2DFK0
        tQPiC32g3ih5son5Isx0gwuV06tYIFkNle2doX+vgS2hSvI8BSqmeArmWhfrw9/9
        rbwGC2TZPmEX2OsFMAoGCCqGSM49BAMCA0gAMEUCIQC7vVc88p9oBDp5VBZZMf38
        cv9WfBv3mPWQIXquCgXejAIgVYxkxzhnuGRRZPvbQiNXT5b5iL2k8m7IkNDtfVOx
        Dvs=
        -----END CERTIFICATE-----
        """;

    private const string SampleKeyUnderAes = """
        -----BEGIN EC PRIVATE KEY-----
        Proc-Type: 4,ENCRYPTED
        DEK-Info: AES-256-CBC,5FE577376BB4B817690D30277C3ED31A

        o+QB6AcWTiKrIm3iABPBzafqaUOTdU3KyMnPw2JdzG49z+N4lO/tQrmo1qG/Tp7/
        T/vQFmR04o/FeLhDdy5SlnuplBwAqniuYKOUhyGV5AqtCKx7s8PvmOQiY/HRF9et
        EKYzh4LhbxFNhlAtKagAh7mIwFlaQjt3sV9knhwK3NA=
        -----END EC PRIVATE KEY-----
        """;

    private const string SampleKeyUnderDes = """
        -----BEGIN EC PRIVATE KEY-----
        Proc-Type: 4,ENCRYPTED
        DEK-Info: DES-EDE3-CBC,5333B65BCC1CFA1D

        iz61bLFQg7NuLYmltkhd1rcKE+PaEVprkCopm0753QC00MZp2G7fOZZiVVSrW5oc
        UN/oykpISVovrmPp/Gw80RgH34V+chk9p3YbpJT8zDpLmHQzPT7MspbjoDyLyxwC
        KDHmcwEhgjOzmr0tC466YC9jfSoYcMf5ueI+NfQpR0o=
        -----END EC PRIVATE KEY-----
        """;

    /// <summary>Another self-signed certificate with its key, from "openssl pkcs12 -export -macalg sha224 -passout pass:secret".</summary>
    private const string PfxWithSha224 = """
        MIIECAIBAzCCA8IGCSqGSIb3DQEHAaCCA7MEggOvMIIDqzCCAmIGCSqGSIb3DQEHBqCCAlMwggJPAgEAMIICSAYJKoZIhvcNAQcBMFcGCSqGSIb3DQEFDTBKMCkGCSqGSIb3DQEFDDAc
        BAgqWFy51jHLPAICCAAwDAYIKoZIhvcNAgkFADAdBglghkgBZQMEASoEEG5eMZl5OE9DA7VEE7JisQuAggHg2vik+Vhv/7FHnD/7m8aSAb0NF01DNfwIjfGwOui05oUMV6OpKL7DtZKS
        CvFSfCct/JPCZdMM76dH1VyGVHgzMaY83zP+yzomOZJVnm21rzpVX3Nw0QjtvmFzWASrTUZwayEMDV4oco+arBmhPlriwlszX6BEQz7gh+ACyQqxdMfA0MPTRE9jXpAzxG3kW6Z2d7tt
        wiaVSiZkmgcauiN5qP1Vb63KzuAmEiBjN/jR0/v+xybHURRbdvAFvdhhV0GaJLMHhAq8D90+f4ZKFK37/18IdewXEWG7l1mIa0Yq7lz0Ckuwjjs4JbNjiPh6YI6o0PzQuYfomBAxGP8b
        g5Vdlwj6FZ9es5IdgPAauMf0a7uQuFtPGitWf0YUda4ptI2aBPTPdktcYWYnXxrcsVtjScXXN1KgoMJ1UeeH5s85axxt31G/5mSFk/LfqxfH62365aU0Cp6QQ3z3ZtDoFKmQ/eJuWEDX
        665jYUyj2CxnTfMdgS5L9/+IFxmLt4Km4Wer66fW8fhCf4CipKhMbsfm7R4jvaqYtaMULgb0wdaas29GkUbH76pbuWgVi83/mFG5hTmnVgNbV/p6BQBTYW9cz4gfV+MMhXe43H7PiV1O
        dApd2nev4vLbQj5Z5GAc7q2hMIIBQQYJKoZIhvcNAQcBoIIBMgSCAS4wggEqMIIBJgYLKoZIhvcNAQwKAQKgge8wgewwVwYJKoZIhvcNAQUNMEowKQYJKoZIhvcNAQUMMBwECAQheGG5
        vMP2AgIIADAMBggqhkiG9w0CCQUAMB0GCWCGSAFlAwQBKgQQTrOjqV7SxALheCgYBf2lfASBkKFPf4qn5tEFq0O9fAEUR0VW7TpL2ywLrRqeaXFCgqigaMkz38D/wCPgIA8tpuK1+1UI
        cVM5mFA/4C1sAbfkhlSBHKkR3Zm9ZiWDd+RbHDN8zzraU+u01Kg1SBuZEnN6w8zw/jpMaAfPdIfsK8tTCX4fgl7+KPkFmsLtRXN6qeLZAh5TPWHGvulB6u0QxU/CsDElMCMGCSqGSIb3
        DQEJFTEWBBR6wMentIkvFFzbde1iuqOkU/HIQjA9MC0wDQYJYIZIAWUDBAIEBQAEHM6BUD0jF1Fd6n76BDCebTSZ3rYaTrE1JC4ZLI8ECNqgwz9nM5L/AgIIAA==
        """;

    private readonly ScratchDirectory _directory = new();
    private readonly TestCertificate _root = TestCertificate.Root("root");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_node_and_its_clients_use_PFX_files_and_renew_them_with_another_password()
    {
        TestCertificate issuing = _root.Authority("issuing");
        await using TlsCluster cluster = new();
        cluster.Configure = (_, tls) =>
            (tls.ServerCertificatePath, tls.ServerPrivateKeyPath, tls.ServerPrivateKeyPasswordPath) = (PathOf("node.pfx"), null, PathOf("node.txt"));
        await File.WriteAllTextAsync(cluster.PathOf("ca.pem"), _root.Pem);
        WritePfx("node", issuing.Node("first"), Password);
        WritePfx("client", issuing.Client("ada"), Password);
        await cluster.StartOnFilesAsync(1);

        await using DEngineClient client = DEngineClient.Connect(
            $"{cluster.Nodes.Endpoints[0]},requestTimeout=60s,cacert={cluster.PathOf("ca.pem")},"
            + $"cert={PathOf("client.pfx")},keyPasswordFile={PathOf("client.txt")}");
        await client.PutAsync("k", "v");

        WritePfx("node", issuing.Node("second"), "another");
        await cluster.UntilLoggedAsync(1, "TLS uses the certificate \"CN=second\"");
        Session get =
            await Session.Run(["get", "k", .. cluster.ArgumentsFor(1)[..6], "--cert", PathOf("client.pfx"), "--key-password-file", PathOf("client.txt")]);
        Assert.Equal("v", get.Out.TrimEnd());

        await File.WriteAllTextAsync(PathOf("node.txt"), Password);
        await cluster.UntilLoggedAsync(1, $"{PathOf("node.pfx")} cannot be opened with the password in {PathOf("node.txt")}");
        Assert.Equal(0, cluster.CountLines(1, Password.Trim()));
    }

    [Fact]
    public void Each_form_of_key_opens_with_its_password_from_a_file_or_the_variable()
    {
        using var rsa = RSA.Create(2048);
        using var ecdsa = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        PbeParameters aes = new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 2048);
        string[] forms =
        [
            _root.Node("rsa", rsa).Pem + rsa.ExportEncryptedPkcs8PrivateKeyPem(Password, aes),
            _root.Node("ecdsa", ecdsa).Pem + ecdsa.ExportEncryptedPkcs8PrivateKeyPem(Password, aes),
            $"{Sample}\n{SampleKeyUnderAes}",
            $"{SampleKeyUnderDes}\n{Sample}".ReplaceLineEndings("\r\n"),
        ];
        foreach (byte[] form in forms.Select(Encoding.UTF8.GetBytes).Append(Pfx(_root.Client("pfx").Alone, Password)))
        {
            File.WriteAllBytes(PathOf("own"), form);
            Assert.NotNull(Load(passwordFile: null, variable: Password));
            Assert.NotNull(Load(Encoding.UTF8.GetBytes(Password), variable: "the file wins"));
            Assert.NotNull(Load(Encoding.UTF8.GetBytes($"\uFEFF{Password}\n")));
            Assert.NotNull(Load([.. Encoding.Unicode.GetPreamble(), .. Encoding.Unicode.GetBytes($"{Password}\r\n")]));

            Assert.StartsWith($"{PathOf("own")} requires a password",
                Assert.ThrowsAny<IOException>(() => Load(passwordFile: null)).Message, StringComparison.Ordinal);
            IOException wrong = Assert.ThrowsAny<IOException>(() => Load(passwordFile: null, variable: "guess"));
            Assert.StartsWith($"{PathOf("own")} cannot be opened with the password in DENGINE_KEY_PASSWORD", wrong.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("guess", wrong.ToString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_PFX_file_with_an_unsupported_algorithm_is_rejected_with_that_cause_and_its_remedy()
    {
        File.WriteAllBytes(PathOf("own"), Convert.FromBase64String(PfxWithSha224));

        string message = Assert.ThrowsAny<IOException>(() => Load(passwordFile: null, variable: "secret")).Message;

        Assert.Contains("SHA-224", message, StringComparison.Ordinal);
        Assert.Contains("export the file again", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_without_a_password_opens_whatever_the_variable_holds()
    {
        IssuedCertificate client = _root.Client("ada").Alone;
        foreach (byte[] form in new[] { Pfx(client, password: null), Pfx(client, ""), Encoding.UTF8.GetBytes(client.Certificate + client.Key) })
        {
            File.WriteAllBytes(PathOf("own"), form);
            Assert.NotNull(Load(passwordFile: null));
            Assert.NotNull(Load(passwordFile: null, variable: Password));
        }
    }

    [Fact]
    public void A_PFX_file_in_the_wrong_setting_or_without_a_key_is_rejected_by_name()
    {
        (string pfx, string pem, string keyless) = (PathOf("own.pfx"), PathOf("root.pem"), PathOf("keyless.pfx"));
        File.WriteAllBytes(pfx, Pfx(_root.Client("ada").Alone, password: null));
        File.WriteAllBytes(keyless, _root.Certificate.Export(X509ContentType.Pkcs12));
        File.WriteAllText(pem, _root.Pem);

        AssertRejected($"{pfx} is a PFX file, which can be used only as the certificate file", pfx, null, null);
        AssertRejected($"{pfx} is a PFX file, which can be used only as the certificate file", null, pem, pfx);
        AssertRejected($"{pfx} is a PFX file, which already contains the private key", null, pfx, pem);
        AssertRejected($"{keyless} has 0 certificates with a private key", null, keyless, null);

        static void AssertRejected(string reason, string? authority, string? certificate, string? key) =>
            Assert.StartsWith(
                reason, Assert.ThrowsAny<IOException>(() => TlsCertificates.FromFiles(authority, certificate, key)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_line_reads_the_variable_and_hides_it_from_a_command_under_a_lock()
    {
        if (OperatingSystem.IsWindows()) return;
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        await File.WriteAllBytesAsync(PathOf("client.pfx"), Pfx(TlsCluster.Issue(cluster.Authority, "ada"), Password));
        using RealNode job = RealNode.Run(
        [
            "env", $"{KeyPassword.Variable}={Password}", RealNode.Executable, "lock", "job", .. cluster.ArgumentsFor(1)[..6], "--cert", PathOf("client.pfx"),
            "--", "sh", "-c", $"echo \"it has [${KeyPassword.Variable}]\"",
        ]);
        Assert.Equal(0, await job.WaitForExitAsync());
        await job.UntilOutputContainsAsync("it has []");
    }

    private static byte[] Pfx(IssuedCertificate issued, string? password)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(issued.Certificate);
        all[0] = X509Certificate2.CreateFromPem(issued.Certificate, issued.Key);
        return all.Export(X509ContentType.Pkcs12, password)!;
    }

    private string PathOf(string name) => Path.Combine(_directory.Path, name);

    private void WritePfx(string name, TestCertificate issued, string password)
    {
        File.WriteAllBytes(PathOf($"{name}.pfx"), Pfx(issued.WithChain, password));
        File.WriteAllText(PathOf($"{name}.txt"), password + "\n");
    }

    private X509Certificate2? Load(byte[]? passwordFile, string? variable = null)
    {
        if (passwordFile is not null) File.WriteAllBytes(PathOf("password"), passwordFile);
        return TlsCertificates.FromFiles(null, PathOf("own"), null,
            passwordFile is null ? null : PathOf("password"), _ => variable).Current.Own?.TargetCertificate;
    }
}
