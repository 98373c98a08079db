using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>
/// The rule of trust, as etcd has it: each trusted certificate, a root or not, admits itself and what lies below it. <see cref="X509Chain"/> alone ends a
/// chain only at a root, and of two authorities with one name it tries only the first. So it is asked once for each anchor, and checks only the way up to it.
/// </summary>
internal static class TrustAnchors
{
    /// <summary>Bounds the work that a stranger's chain causes.</summary>
    private const int IntermediatesMax = 16;

    /// <summary>The best path from a certificate to one of the anchors.</summary>
    /// <param name="certificate">To be judged.</param>
    /// <param name="intermediates">Those that came with it. They are not trusted.</param>
    /// <param name="anchors">The trusted ones.</param>
    /// <param name="usages">Extended key usages that the path must allow.</param>
    public static CertificatePath FindPath(
        X509Certificate2 certificate, IEnumerable<X509Certificate2> intermediates, IEnumerable<X509Certificate2> anchors, params string[] usages)
    {
        X509Certificate2[] sent = [.. intermediates.Take(IntermediatesMax)];
        HashSet<string> issuers = new(sent.Append(certificate).Select(below => below.Issuer), StringComparer.OrdinalIgnoreCase);
        CertificatePath best = CertificatePath.Unanchored(certificate);
        foreach (X509Certificate2 anchor in anchors.Where(anchor => issuers.Contains(anchor.Subject) || AreSame(anchor, certificate)))
        {
            if (PathTo(anchor, certificate, sent, usages) is not { IsAnchored: true } path) continue;
            if (path.Faults == X509ChainStatusFlags.NoError) return path;
            if (!best.IsAnchored) best = path;
        }

        return best;
    }

    /// <summary>Nothing is downloaded: a stranger's certificate must not make this process fetch a URL.</summary>
    /// <param name="anchors">Null: those of the operating system.</param>
    public static X509ChainPolicy CreatePolicy(X509Certificate2Collection? anchors)
    {
        X509ChainPolicy policy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (anchors is null) return policy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(anchors);
        return policy;
    }

    /// <summary>Null: the chain does not pass the anchor.</summary>
    private static CertificatePath? PathTo(X509Certificate2 anchor, X509Certificate2 certificate, X509Certificate2[] sent, string[] usages)
    {
        using X509Chain chain = new() { ChainPolicy = CreatePolicy([anchor]) };
        foreach (string usage in usages) chain.ChainPolicy.ApplicationPolicy.Add(new Oid(usage));

        // Another issue of the anchor would take its place in the chain, and what lies above it has no say.
        chain.ChainPolicy.ExtraStore.AddRange(sent.Where(other => other.Subject != anchor.Subject && other.Subject != anchor.Issuer).ToArray());
        try
        {
            _ = chain.Build(certificate);
        }
        catch (CryptographicException)
        {
            return null;
        }

        X509ChainElement[] elements = [.. chain.ChainElements];
        int top = Array.FindIndex(elements, element => AreSame(element.Certificate, anchor));
        if (top < 0) return null;

        // The anchor needs no issuer. Without one OpenSSL skips its dates, and calls the signature of a lone certificate invalid.
        X509ChainStatusFlags excused = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | (top == 0 ? X509ChainStatusFlags.NotSignatureValid : 0);
        X509ChainStatusFlags faults = CertificatePath.FaultsOf(elements[..top].SelectMany(element => element.ChainElementStatus))
            | (CertificatePath.FaultsOf(elements[top].ChainElementStatus) & ~excused)
            | (CertificateChecks.CheckTime(anchor) is null ? X509ChainStatusFlags.NoError : X509ChainStatusFlags.NotTimeValid);
        return new CertificatePath([.. elements[..(top + 1)].Select(element => element.Certificate)], faults);
    }

    /// <summary><see cref="X509Certificate.Equals(X509Certificate)"/> compares only issuer and serial number, which anyone can copy.</summary>
    private static bool AreSame(X509Certificate2 one, X509Certificate2 other) => one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
}
