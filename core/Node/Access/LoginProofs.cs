using System.Collections.Immutable;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;

namespace DEngine.Core.Nodes;

/// <summary>
/// The passwords that have been right and the tokens that are in use, at this node or at a peer. They are in memory only, and no entry depends on them: a lost
/// proof costs one more login. A proof grants no right, for each check still looks its user up (A1). The loop's thread changes them, and any thread reads.
/// </summary>
internal sealed class LoginProofs
{
    /// <summary>A further token keeps the end that it was issued with. Passwords have as much room again, which is more than there can be users.</summary>
    public const int TokensMax = 32_768;

    private const long GraceMsMax = 1000;

    private ImmutableDictionary<(long Login, UInt128 Id), long> _ends = ImmutableDictionary<(long, UInt128), long>.Empty;

    /// <summary>The wall clock, by which tokens end on all nodes. Any thread may call it.</summary>
    public Func<long> UnixMs { get; set; } = static () => 0;

    public int Count => _ends.Count;

    /// <summary>In no particular order.</summary>
    public IEnumerable<LoginProof> All => _ends.Select(static end => new LoginProof(end.Key.Login, end.Key.Id, end.Value));

    /// <summary>Whether a node has verified this password.</summary>
    public bool Knows(in LoginProof password) => Volatile.Read(ref _ends).ContainsKey((password.Login, password.Id));

    /// <param name="token">With the end that it was issued with.</param>
    /// <param name="atMs">In Unix milliseconds.</param>
    public bool IsValid(in LoginProof token, long atMs) => EndOf(token) > atMs;

    /// <summary>
    /// What a use of a token adds; null: nothing. A renewal gives a tenth more than the lifetime, so a busy token needs ten in a lifetime. A use in the first
    /// second needs none, which spares the tokens of single commands. With 300 s, a use at 20 s moves the end to 350 s, and the next that counts is at 51 s.
    /// </summary>
    /// <param name="token">With the end that it was issued with. One that has ended stays so, also on a stream that is still open.</param>
    /// <param name="lifetimeMs">For how long an unused token is valid.</param>
    public LoginProof? RenewalOf(in LoginProof token, long lifetimeMs)
    {
        (long nowMs, long tenthMs) = (UnixMs(), lifetimeMs / 10);
        long leftMs = EndOf(token) - nowMs;
        return leftMs > 0 && leftMs < lifetimeMs - Math.Min(tenthMs, GraceMsMax) ? token with { EndMs = nowMs + lifetimeMs + tenthMs } : null;
    }

    /// <summary>The later of two ends counts, so proofs may come in any order and any number of times. False: it adds nothing, or there is no room.</summary>
    public bool TryAdd(in LoginProof proof, AccessState users)
    {
        bool isNews = _ends.TryGetValue((proof.Login, proof.Id), out long endMs)
            ? proof.EndMs > endMs
            : _ends.Count < (proof.EndMs == LoginProof.NoEnd ? 2 * TokensMax : TokensMax);
        if (!isNews || HasEnded(proof, users, UnixMs())) return false;
        Volatile.Write(ref _ends, _ends.SetItem((proof.Login, proof.Id), proof.EndMs));
        return true;
    }

    public void RemoveEnded(AccessState users)
    {
        long nowMs = UnixMs();
        Volatile.Write(ref _ends, _ends.RemoveRange(All.Where(proof => HasEnded(proof, users, nowMs)).Select(static proof => (proof.Login, proof.Id))));
    }

    /// <summary>A login beyond the applied state is kept: the proof may have overtaken its entry.</summary>
    private static bool HasEnded(in LoginProof proof, AccessState users, long nowMs) =>
        proof.EndMs <= nowMs || (proof.Login <= users.Revision && users.FindLogin(proof.Login) is null);

    private long EndOf(in LoginProof token) => Volatile.Read(ref _ends).TryGetValue((token.Login, token.Id), out long endMs) ? Math.Max(endMs, token.EndMs) : token.EndMs;
}
