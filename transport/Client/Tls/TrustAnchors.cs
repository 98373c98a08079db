using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>
/// Implements etcd's trust rule: each trusted certificate, whether it is a root or not, is trusted itself and vouches for the certificates below it.
/// <see cref="X509Chain"/> by itself ends a chain only at a root, and tries only the first of two CAs with the same name. It is therefore run once for each
/// anchor, and only the path up to that anchor is checked.
/// </summary>
internal static class TrustAnchors
{
    /// <summary>Limits the work that an untrusted chain can cause.</summary>
    private const int IntermediatesMax = 16;

    /// <summary>Returns the best path from a certificate to one of the anchors.</summary>
    /// <param name="certificate">The certificate to validate.</param>
    /// <param name="intermediates">The intermediate certificates that came with it. They are not trusted.</param>
    /// <param name="anchors">The trusted certificates.</param>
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

    /// <summary>Creates a chain policy that downloads nothing, because an untrusted certificate must not make this process fetch a URL.</summary>
    /// <param name="anchors">The trusted certificates, or null to use those of the operating system.</param>
    public static X509ChainPolicy CreatePolicy(X509Certificate2Collection? anchors)
    {
        X509ChainPolicy policy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (anchors is null) return policy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(anchors);
        return policy;
    }

    /// <summary>Builds the path to one anchor, or returns null if the chain does not include the anchor.</summary>
    private static CertificatePath? PathTo(X509Certificate2 anchor, X509Certificate2 certificate, X509Certificate2[] sent, string[] usages)
    {
        using X509Chain chain = new() { ChainPolicy = CreatePolicy([anchor]) };
        foreach (string usage in usages) chain.ChainPolicy.ApplicationPolicy.Add(new Oid(usage));

        // Exclude other certificates with the anchor's subject, which would replace the anchor in the chain, and its issuer, because anything above the anchor
        // is irrelevant.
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
        X509ChainStatusFlags ignoredFlags = X509ChainStatusFlags.PartialChain
            | X509ChainStatusFlags.UntrustedRoot | (top == 0 ? X509ChainStatusFlags.NotSignatureValid : 0);
        X509ChainStatusFlags faults = CertificatePath.FaultsOf(elements[..top].SelectMany(element => element.ChainElementStatus))
            | (CertificatePath.FaultsOf(elements[top].ChainElementStatus) & ~ignoredFlags)
            | (CertificateChecks.CheckTime(anchor) is null ? X509ChainStatusFlags.NoError : X509ChainStatusFlags.NotTimeValid);
        return new CertificatePath([.. elements[..(top + 1)].Select(element => element.Certificate)], faults);
    }

    /// <summary><see cref="X509Certificate.Equals(X509Certificate)"/> compares only issuer and serial number, which anyone can copy.</summary>
    private static bool AreSame(X509Certificate2 one, X509Certificate2 other) => one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
}
