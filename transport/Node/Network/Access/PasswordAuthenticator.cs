using System.Diagnostics.CodeAnalysis;
using System.Text;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Network.Access;

/// <summary>
/// Verifies passwords. The slow hashes run one at a time, so that logins never use more than one core. No slow hash is needed for a password that any node has
/// already verified, or that has already been rejected for the same address. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle needs no disposal.")]
internal sealed class PasswordAuthenticator(NodeLoop loop)
{
    private const int WaitingMax = 1024, RejectedMax = 4096;

    /// <summary>The hash that is checked for an unknown user, so that this takes as long as a wrong password.</summary>
    private static readonly PasswordHash UnknownUserHash =
        new(PasswordHash.DefaultIterations, new byte[PasswordHash.SaltBytes], new byte[PasswordHash.HashBytes]);

    private readonly SemaphoreSlim _turn = new(1, 1);
    private readonly Lock _gate = new();
    private readonly LoginThrottle _throttle = new();
    private readonly MonotonicClock _clock = new();

    /// <summary>
    /// The pending attempts. Callers that make the same attempt share its outcome. An attempt continues after its callers have left, so a guess is counted even
    /// if its sender disconnects.
    /// </summary>
    private readonly Dictionary<Attempt, Task<Outcome>> _waiting = [];

    /// <summary>
    /// The attempts that were rejected. Retrying one is not a new guess, and is not counted, so an instance with an old password does not use up the attempts
    /// of the others at its address.
    /// </summary>
    private readonly HashSet<Attempt> _rejected = [];
    private readonly Queue<Attempt> _rejectedInOrder = new();
    private int _slowHashes;

    /// <summary>The number of slow hashes that this node has computed.</summary>
    public int SlowHashes => Volatile.Read(ref _slowHashes);

    /// <summary>Returns whether the user exists, and has that password.</summary>
    /// <exception cref="OverloadedException">Too many logins are waiting, or too many from this address have failed.</exception>
    public async Task<bool> VerifyAsync(Account? user, string name, string password, string origin, CancellationToken cancellationToken)
    {
        (PasswordHash hash, byte[] bytes) = (user?.Password ?? UnknownUserHash, Encoding.UTF8.GetBytes(password));
        var proof = new CredentialProof(user?.LoginId ?? 0, hash.QuickHashOf(bytes), CredentialProof.NoEnd);
        var attempt = new Attempt(origin, name[..Math.Min(name.Length, AccessFields.NameBytesMax)], proof);
        Outcome outcome = await Begin(attempt, hash, bytes.Length > PasswordHash.PasswordBytesMax ? null : bytes)
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        return outcome.Wait <= TimeSpan.Zero
            ? outcome.IsValid
            : throw new OverloadedException($"Too many failed login attempts from this address. Retry in {Math.Ceiling(outcome.Wait.TotalSeconds)} s.");
    }

    private Task<Outcome> Begin(Attempt attempt, PasswordHash hash, byte[]? password)
    {
        lock (_gate)
        {
            if (WaitOf(attempt) is { Ticks: > 0 } wait) return Task.FromResult(new Outcome(IsValid: false, wait));
            if (_rejected.Contains(attempt)) return Task.FromResult(new Outcome(IsValid: false));
            if (_waiting.TryGetValue(attempt, out Task<Outcome>? same)) return same;
            if (MaySkipQueue(attempt) && loop.CredentialCache.Knows(attempt.Proof)) return Task.FromResult(new Outcome(IsValid: true));
            if (_waiting.Count >= WaitingMax) throw new OverloadedException("Too many login attempts are pending on this node. Retry later.");
            return _waiting[attempt] = InTurnAsync(attempt, hash, password);
        }
    }

    private TimeSpan WaitOf(Attempt attempt) => _throttle.WaitOf(attempt.Origin, attempt.Name, _clock.Now);

    /// <summary>
    /// Returns whether an attempt may skip the queue. A fast response tells an attacker as much as a slow one, so it is given only if the limits would still
    /// allow the attempt after all pending attempts from its address had failed.
    /// </summary>
    private bool MaySkipQueue(Attempt attempt)
    {
        Attempt[] before = [.. _waiting.Keys.Where(other => other.Origin == attempt.Origin)];
        return _throttle.WaitOf(attempt.Origin, attempt.Name, _clock.Now, before.Count(other => other.Name == attempt.Name), before.Length) <= TimeSpan.Zero;
    }

    private async Task<Outcome> InTurnAsync(Attempt attempt, PasswordHash hash, byte[]? password)
    {
        await _turn.WaitAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            lock (_gate)
            {
                if (WaitOf(attempt) is { Ticks: > 0 } wait) return new Outcome(IsValid: false, wait);
            }

            if (loop.CredentialCache.Knows(attempt.Proof)) return new Outcome(IsValid: true);
            Interlocked.Increment(ref _slowHashes);
            bool isRight = password is not null && hash.Verifies(password);
            if (isRight) await ShareAsync(attempt.Proof).ConfigureAwait(false);
            else OnRejected(attempt);
            return new Outcome(isRight);
        }
        finally
        {
            lock (_gate) _waiting.Remove(attempt);
            _turn.Release();
        }
    }

    /// <summary>
    /// Shares the proof of a verified password. This completes before the next attempt runs, which may have the same password from another address.
    /// </summary>
    private async Task ShareAsync(CredentialProof proof)
    {
        try
        {
            _ = await loop.CallAsync((node, _) => node.CredentialSharing.Add(proof)).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped, and the client will log in on another node.
        }
    }

    private void OnRejected(Attempt attempt)
    {
        lock (_gate)
        {
            _throttle.OnFailure(attempt.Origin, attempt.Name, _clock.Now);
            if (_rejectedInOrder.Count == RejectedMax) _rejected.Remove(_rejectedInOrder.Dequeue());
            if (_rejected.Add(attempt)) _rejectedInOrder.Enqueue(attempt);
        }
    }

    private sealed record Attempt(string Origin, string Name, CredentialProof Proof);

    /// <param name="IsValid">Whether the user has this password.</param>
    /// <param name="Wait">If greater than zero, the attempt was not checked, and the next one may be made after this time.</param>
    private readonly record struct Outcome(bool IsValid, TimeSpan Wait = default);
}
