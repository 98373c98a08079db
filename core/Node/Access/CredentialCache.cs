using System.Collections.Immutable;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;

namespace DEngine.Core.Nodes;

/// <summary>
/// Caches proofs, which are records that a password has been verified or that a token is in use, at this node or at a peer. Proofs are kept only in memory,
/// and no entry depends on them, so losing one only costs another authentication. A proof grants no permissions, because every check still looks up its
/// user (A1). Only the event loop changes the proofs, and any thread may read them.
/// </summary>
internal sealed class CredentialCache
{
    /// <summary>
    /// The maximum number of token proofs. Any further token keeps the expiration time that it was issued with. Passwords have the same capacity in addition,
    /// which exceeds the maximum number of users.
    /// </summary>
    public const int TokensMax = 32_768;

    private const long GraceMsMax = 1000;

    private ImmutableDictionary<(long Login, UInt128 Id), long> _expirations = ImmutableDictionary<(long, UInt128), long>.Empty;

    /// <summary>The wall clock, by which tokens expire on all nodes. Any thread may call it.</summary>
    public Func<long> UnixMs { get; set; } = static () => 0;

    public int Count => _expirations.Count;

    /// <summary>All proofs, in no particular order.</summary>
    public IEnumerable<CredentialProof> All => _expirations.Select(static end => new CredentialProof(end.Key.Login, end.Key.Id, end.Value));

    /// <summary>Returns whether a node has verified this password.</summary>
    public bool Knows(in CredentialProof password) => Volatile.Read(ref _expirations).ContainsKey((password.LoginId, password.Id));

    /// <param name="token">The token, with the expiration time that it was issued with.</param>
    /// <param name="atMs">The time to check, in Unix milliseconds.</param>
    public bool IsValid(in CredentialProof token, long atMs) => EndOf(token) > atMs;

    /// <summary>
    /// Returns the renewed proof that results from using a token, or null if the token is not renewed. A renewal lasts a tenth longer than the lifetime, so a
    /// busy token needs ten renewals per lifetime. A use in the first second needs none, which avoids renewing tokens that serve a single command. For example,
    /// with a lifetime of 300 s, a use at 20 s moves the expiration to 350 s, and the next use that renews the token is at 51 s.
    /// </summary>
    /// <param name="token">
    /// The token, with the expiration time that it was issued with. An expired token stays expired, even on a stream that is still open.
    /// </param>
    /// <param name="lifetimeMs">How long an unused token is valid.</param>
    public CredentialProof? RenewalOf(in CredentialProof token, long lifetimeMs)
    {
        (long nowMs, long tenthMs) = (UnixMs(), lifetimeMs / 10);
        long leftMs = EndOf(token) - nowMs;
        return leftMs > 0 && leftMs < lifetimeMs - Math.Min(tenthMs, GraceMsMax) ? token with { EndMs = nowMs + lifetimeMs + tenthMs } : null;
    }

    /// <summary>
    /// Adds a proof. The later of two expiration times wins, so proofs may arrive in any order and any number of times. Returns false if the proof adds nothing
    /// or has expired, or if the cache is full.
    /// </summary>
    public bool TryAdd(in CredentialProof proof, AccessState users)
    {
        bool isNews = _expirations.TryGetValue((proof.LoginId, proof.Id), out long endMs)
            ? proof.EndMs > endMs
            : _expirations.Count < (proof.EndMs == CredentialProof.NoEnd ? 2 * TokensMax : TokensMax);
        if (!isNews || HasEnded(proof, users, UnixMs())) return false;
        Volatile.Write(ref _expirations, _expirations.SetItem((proof.LoginId, proof.Id), proof.EndMs));
        return true;
    }

    public void RemoveEnded(AccessState users)
    {
        long nowMs = UnixMs();
        Volatile.Write(
            ref _expirations, _expirations.RemoveRange(All.Where(proof => HasEnded(proof, users, nowMs)).Select(static proof => (proof.LoginId, proof.Id))));
    }

    /// <summary>
    /// Returns whether a proof has expired or its credentials no longer exist. A proof for credentials that are newer than the applied state is kept, because
    /// it may have arrived before their entry.
    /// </summary>
    private static bool HasEnded(in CredentialProof proof, AccessState users, long nowMs) =>
        proof.EndMs <= nowMs || (proof.LoginId <= users.Revision && users.FindUserByLoginId(proof.LoginId) is null);

    private long EndOf(in CredentialProof token) =>
        Volatile.Read(ref _expirations).TryGetValue((token.LoginId, token.Id), out long endMs) ? Math.Max(endMs, token.EndMs) : token.EndMs;
}
