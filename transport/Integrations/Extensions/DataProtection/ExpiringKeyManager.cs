using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace DEngine.Extensions.DataProtection;

/// <summary>The framework's key manager, which expires the cached ring only for its own changes, with a way to expire it for those of others.</summary>
internal sealed class ExpiringKeyManager(XmlKeyManager inner) : IDeletableKeyManager
{
    private const int KeysInRowMax = 5;
    private const int RowGapMs = 60_000;

    private readonly Lock _gate = new();
    private int _keysInRow;
    private long _rowEndsAt;
    private CancellationTokenSource? _cached;
    private IReadOnlyCollection<IKey>? _forNextLoad;

    public bool CanDeleteKeys => inner.CanDeleteKeys;

    /// <summary>No load has begun since <see cref="Expire"/>. The framework asks for the token first, and reads the keys then.</summary>
    public bool AwaitsLoad => Volatile.Read(ref _cached) is null;

    /// <summary>A load makes a key if it finds none that it can use, and that change would cause the next load, without end.</summary>
    public bool KeepsMakingKeys
    {
        get
        {
            lock (_gate) return _keysInRow >= KeysInRowMax && Environment.TickCount64 < _rowEndsAt;
        }
    }

    /// <summary>Reads the keys first, so that the load cannot fail over the store: the framework would keep its old ring for two minutes.</summary>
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
        lock (_gate) (_keysInRow, _rowEndsAt) = (now < _rowEndsAt ? _keysInRow + 1 : 1, now + RowGapMs);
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
