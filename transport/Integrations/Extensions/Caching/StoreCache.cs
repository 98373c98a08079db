using Microsoft.Extensions.Caching.Distributed;

namespace DEngine.Extensions.Caching;

/// <summary>
/// A distributed cache on the store. An expiring entry has its own lease, which ends when the entry is replaced or removed. Sliding expiration renews that
/// lease without writing the value, so it cannot undo another instance's change. Readers check the absolute deadline themselves, because a lease may expire
/// late.
/// </summary>
internal sealed class StoreCache(IKeyValueClient store, string folder, TimeProvider time) : IDistributedCache
{
    private static readonly TimeSpan LeaseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LeaseMax = TimeSpan.FromSeconds(9_000_000_000);

    public byte[]? Get(string key) => GetAsync(key, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public void Refresh(string key) => RefreshAsync(key, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public void Remove(string key) => store.DeleteAsync(KeyOf(key)).AsTask().GetAwaiter().GetResult();

    public Task<byte[]?> GetAsync(string key, CancellationToken token = default) => GetAsync(key, blocks: false, token);

    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default) =>
        SetAsync(key, value, options, blocks: false, token);

    public Task RefreshAsync(string key, CancellationToken token = default) => RefreshAsync(key, blocks: false, token);

    public Task RemoveAsync(string key, CancellationToken token = default) => WriteAsync(store.DeleteAsync(KeyOf(key), token), token);

    private async Task<byte[]?> GetAsync(string key, bool blocks, CancellationToken token)
    {
        if (await ReadAsync(key, blocks, token).ConfigureAwait(false) is not var (record, lease)) return null;
        try
        {
            if (record.Slides) await WriteAsync(store.RenewLeaseAsync(lease, token).WaitIf(blocks), token).ConfigureAwait(false);
        }
        catch (DEngineException)
        {
            // The value is still valid. A full disk or a read-only role must not make a read fail.
        }

        return record.Value.ToArray();
    }

    private async Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, bool blocks, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        DateTimeOffset now = time.GetUtcNow();
        TimeSpan absolute = options.AbsoluteExpirationRelativeToNow ?? options.AbsoluteExpiration - now ?? TimeSpan.MaxValue;
        if (absolute <= TimeSpan.Zero)
            throw new ArgumentOutOfRangeException(nameof(options), options.AbsoluteExpiration, $"AbsoluteExpiration must be later than now ({now:O}).");

        // An entry that would outlast the longest possible lease is permanent. HybridCache asks for centuries when it invalidates a tag.
        bool slides = options.SlidingExpiration < absolute && options.SlidingExpiration <= LeaseMax;
        TimeSpan lifetime = slides ? options.SlidingExpiration!.Value : absolute;
        var expiry = new PutOptions { TimeToLive = lifetime > LeaseMax ? null : lifetime < LeaseMin ? LeaseMin : lifetime };
        var record = new CacheRecord(slides, absolute > LeaseMax ? long.MaxValue : now.UtcTicks + absolute.Ticks, value);
        await WriteAsync(store.PutAsync(KeyOf(key), record.Encode(), expiry, token).WaitIf(blocks), token).ConfigureAwait(false);
    }

    private async Task RefreshAsync(string key, bool blocks, CancellationToken token)
    {
        if (await ReadAsync(key, blocks, token).ConfigureAwait(false) is ({ Slides: true }, var lease))
            await WriteAsync(store.RenewLeaseAsync(lease, token).WaitIf(blocks), token).ConfigureAwait(false);
    }

    /// <summary>
    /// Awaits a write, and reports a canceled one as OperationCanceledException, because callers such as the session middleware recognize cancellation only by
    /// that type.
    /// </summary>
    private static async Task WriteAsync<T>(ValueTask<T> write, CancellationToken token)
    {
        try
        {
            await write.ConfigureAwait(false);
        }
        catch (UnknownOutcomeException error) when (token.IsCancellationRequested)
        {
            throw new OperationCanceledException(error.Message, error, token);
        }
    }

    private async ValueTask<(CacheRecord Record, long Lease)?> ReadAsync(string key, bool blocks, CancellationToken token)
    {
        if ((await store.GetRangeAsync(KeyOf(key), null, token).WaitIf(blocks).ConfigureAwait(false)).Entries is not [var entry]) return null;
        var record = CacheRecord.Decode(entry);
        return time.GetUtcNow().UtcTicks < record.DeadlineTicks ? (record, entry.Lease) : null;
    }

    private string KeyOf(string key) => folder + (key ?? throw new ArgumentNullException(nameof(key)));
}
