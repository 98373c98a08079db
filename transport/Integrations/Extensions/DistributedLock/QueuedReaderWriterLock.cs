using Medallion.Threading;

namespace DEngine.Extensions.DistributedLock;

/// <summary>A reader waits for earlier writers, and a writer for all earlier callers, so neither starves.</summary>
internal sealed class QueuedReaderWriterLock(QueuedLock read, QueuedLock write) : IDistributedReaderWriterLock
{
    public string Name => write.Name;

    public IDistributedSynchronizationHandle AcquireReadLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        read.Acquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireReadLockAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        read.AcquireAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle? TryAcquireReadLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        read.TryAcquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireReadLockAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        read.TryAcquireAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle AcquireWriteLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        write.Acquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireWriteLockAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        write.AcquireAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle? TryAcquireWriteLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        write.TryAcquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireWriteLockAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        write.TryAcquireAsync(timeout, cancellationToken);
}
