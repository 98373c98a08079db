using System.Security.Cryptography;
using System.Text;
using DEngine.Extensions;
using DEngine.Extensions.DistributedLock;
using Medallion.Threading;

namespace DEngine;

/// <summary>
/// Creates distributed locks, reader-writer locks and semaphores whose handles are of type <see cref="DEngineLockHandle"/>. They are granted in the order in
/// which they were requested, and are not reentrant. This type is thread-safe.
/// </summary>
/// <param name="client">The client for the key-value store.</param>
/// <param name="prefix">The key prefix for locks. A trailing slash is added if it is missing.</param>
/// <param name="timeToLive">
/// The TTL of a lock's lease, which is how long a crashed holder blocks other callers. The minimum is 100 ms. If null, the TTL is 10 seconds.
/// </param>
/// <remarks>Do not use the same name for more than one kind of lock.</remarks>
public sealed class DEngineLockProvider(IKeyValueClient client, string prefix = "locks/", TimeSpan? timeToLive = null)
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    /// <summary>The maximum number of holders, which must fit in one page of a range read.</summary>
    private const int HoldersMax = 10_000;

    /// <summary>
    /// The default key size limit, minus the suffix that a contender appends. It is a constant because every process must use the same limit.
    /// </summary>
    private const int QueueBytesMax = 4096 - 56;

    private readonly IKeyValueClient _client = client ?? throw new ArgumentNullException(nameof(client));
    private readonly string _folder = KeyNames.Folder(prefix);
    private readonly KeyLockOptions _lease = new() { TimeToLive = timeToLive };

    /// <inheritdoc/>
    public IDistributedLock CreateLock(string name) => CreateQueuedLock(name, 1);

    /// <summary>Creates a distributed semaphore with the specified name.</summary>
    /// <param name="name">The name of the semaphore, which can be any string.</param>
    /// <param name="maxCount">The maximum number of concurrent holders, from 1 to 10,000. All callers must use the same value.</param>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(maxCount, HoldersMax);
        return CreateQueuedLock(name, maxCount);
    }

    /// <inheritdoc/>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name)
    {
        // Writers' keys have a digit after the tilde, so they form the range that sorts before the readers' keys.
        string queue = QueueOf(name);
        string readers = queue + "~read.";
        return new QueuedReaderWriterLock(new QueuedLock(_client, _lease, name, readers, KeyRange.Between(queue, readers), 1), CreateQueuedLock(name, 1));
    }

    /// <summary>
    /// Returns the key prefix of a lock's queue. A name that does not fit in a key is replaced by its hash. No escaped name contains "%#", so the two forms
    /// cannot collide.
    /// </summary>
    private string QueueOf(string name) => KeyNames.Subfolder(_folder, name) is var queue && Encoding.UTF8.GetByteCount(queue) <= QueueBytesMax
        ? queue
        : $"{_folder}%#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))}/";

    /// <summary>
    /// Creates a lock for up to <paramref name="maxCount"/> holders. The count is part of the key, so that the web UI can distinguish holders from waiters.
    /// </summary>
    private QueuedLock CreateQueuedLock(string name, int maxCount)
    {
        string queue = QueueOf(name);
        return new QueuedLock(_client, _lease, name, $"{queue}~{maxCount}.", KeyRange.Prefix(queue), maxCount);
    }
}
