using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Threads;

namespace DEngine.Network.Access;

/// <summary>Verifies passwords, one at a time, so that logins never take more than one core. Any thread.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle needs no disposal.")]
internal sealed class PasswordLogins
{
    private const int WaitingMax = 1024;

    /// <summary>An unknown user takes as long as a wrong password.</summary>
    private static readonly PasswordHash OfNoUser = new(PasswordHash.DefaultIterations, new byte[PasswordHash.SaltBytes], new byte[PasswordHash.HashBytes]);

    private readonly SemaphoreSlim _turn = new(1, 1);
    private readonly LoginThrottle _throttle = new();
    private readonly MonotonicClock _clock = new();

    /// <summary>A quick hash of each password that was right, under a key of this process. After a failover all clients of a node log in at once.</summary>
    private readonly ConditionalWeakTable<PasswordHash, byte[]> _proved = [];
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes);
    private int _waiting;

    /// <summary>Whether a user of that name exists, and has that password.</summary>
    /// <exception cref="OverloadedException">Too many logins wait, or too many of this address have failed.</exception>
    public async Task<bool> VerifyAsync(Account? user, string name, string password, string origin, CancellationToken cancellationToken)
    {
        try
        {
            if (Interlocked.Increment(ref _waiting) > WaitingMax) throw new OverloadedException("Too many logins are waiting on this node. Try again.");
            await _turn.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        try
        {
            name = name[..Math.Min(name.Length, AccessFields.NameBytesMax)];
            if (_throttle.WaitOf(origin, name, _clock.Now) is { Ticks: > 0 } wait)
                throw new OverloadedException($"Too many logins from this address have failed. Try again in {Math.Ceiling(wait.TotalSeconds)} s.");
            if (Verifies(user?.Password ?? OfNoUser, Encoding.UTF8.GetBytes(password))) return true;
            _throttle.OnFailure(origin, name, _clock.Now);
            return false;
        }
        finally
        {
            _turn.Release();
        }
    }

    private bool Verifies(PasswordHash hash, byte[] password)
    {
        if (password.Length > PasswordHash.PasswordBytesMax) return false;
        byte[] quick = HMACSHA256.HashData(_key, password);
        if (_proved.TryGetValue(hash, out byte[]? proved) && CryptographicOperations.FixedTimeEquals(quick, proved)) return true;
        if (!hash.Verifies(password)) return false;
        _proved.AddOrUpdate(hash, quick);
        return true;
    }
}
