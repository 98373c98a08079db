using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace DEngine.Extensions.DataProtection;

/// <summary>
/// Wraps the framework's key manager, which expires the cached key ring only for its own changes, and adds a way to expire it for changes by other instances.
/// </summary>
internal sealed class ExpiringKeyManager(XmlKeyManager inner) : IDeletableKeyManager
{
    private const int ConsecutiveKeysMax = 5;
    private const int CountResetMs = 60_000;

    private readonly Lock _gate = new();
    private int _consecutiveKeys;
    private long _countResetsAt;
    private CancellationTokenSource? _cached;
    private IReadOnlyCollection<IKey>? _forNextLoad;

    public bool CanDeleteKeys => inner.CanDeleteKeys;

    /// <summary>Whether no load has begun since <see cref="Expire"/>. A load requests the expiration token first, and then reads the keys.</summary>
    public bool AwaitsLoad => Volatile.Read(ref _cached) is null;

    /// <summary>
    /// Whether this instance has created several keys in quick succession. A load creates a key if it finds none that it can use, and that change would trigger
    /// the next load, in an endless loop.
    /// </summary>
    public bool IsCreatingKeysRepeatedly
    {
        get
        {
            lock (_gate) return _consecutiveKeys >= ConsecutiveKeysMax && Environment.TickCount64 < _countResetsAt;
        }
    }

    /// <summary>
    /// Expires the cached key ring. It reads the keys first, so that the next load cannot fail because of the store. After a failed load, the framework would
    /// keep its old key ring for two minutes.
    /// </summary>
    public void Expire()
    {
        IReadOnlyCollection<IKey> keys = inner.GetAllKeys();
        lock (_gate)
        {
            _forNextLoad = keys;
            _cached?.Cancel();
            _cached?.Dispose();
            _cached = null;
        }
    }

    public CancellationToken GetCacheExpirationToken()
    {
        lock (_gate)
        {
            if (_cached is not { IsCancellationRequested: false }) _cached = CancellationTokenSource.CreateLinkedTokenSource(inner.GetCacheExpirationToken());
            return _cached.Token;
        }
    }

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate)
    {
        long now = Environment.TickCount64;
        lock (_gate) (_consecutiveKeys, _countResetsAt) = (now < _countResetsAt ? _consecutiveKeys + 1 : 1, now + CountResetMs);
        return inner.CreateNewKey(activationDate, expirationDate);
    }

    public IReadOnlyCollection<IKey> GetAllKeys()
    {
        IReadOnlyCollection<IKey>? spare;
        lock (_gate) (spare, _forNextLoad) = (_forNextLoad, AwaitsLoad ? _forNextLoad : null);
        try
        {
            return inner.GetAllKeys();
        }
        catch (DEngineException) when (spare is not null)
        {
            return spare;
        }
    }

    public void RevokeKey(Guid keyId, string? reason = null) => inner.RevokeKey(keyId, reason);

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null) => inner.RevokeAllKeys(revocationDate, reason);

    public bool DeleteKeys(Func<IKey, bool> shouldDelete) => inner.DeleteKeys(shouldDelete);
}
