namespace DEngine.Sqlite;

/// <summary>One query's share of the limit on concurrent queries. Once taken, it is held until it is disposed of.</summary>
internal sealed class QuerySlot(SemaphoreSlim limit) : IDisposable
{
    public bool IsTaken { get; private set; }

    public bool TryTake() => IsTaken = IsTaken || limit.Wait(0);

    public async Task<bool> TryTakeAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        IsTaken = await limit.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);

    public void Dispose()
    {
        if (IsTaken) limit.Release();
        IsTaken = false;
    }
}
