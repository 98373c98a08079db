using System.Security.Cryptography;
using System.Text;
using DEngine.Extensions;
using DEngine.Extensions.DistributedLock;
using Medallion.Threading;

namespace DEngine;

/// <summary>
/// Makes locks and semaphores whose handles are <see cref="DEngineLockHandle"/>. Callers are served in the order in which they asked, and nothing is
/// reentrant. Use a name for one kind only. Any thread.
/// </summary>
/// <param name="client">The store.</param>
/// <param name="prefix">Of the locks' keys. A missing last slash is added.</param>
/// <param name="timeToLive">How long a holder that has died keeps the others waiting: 100 ms and up. Null: 10 s.</param>
public sealed class DEngineLockProvider(IKeyValueClient client, string prefix = "locks/", TimeSpan? timeToLive = null)
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    /// <summary>The holders must fit into one page of a range.</summary>
    private const int HoldersMax = 10_000;

    /// <summary>The default limit of a key, less what a contender appends. Every process has to draw the line at the same length.</summary>
    private const int QueueBytesMax = 4096 - 56;

    private readonly IKeyValueClient _client = client ?? throw new ArgumentNullException(nameof(client));
    private readonly string _folder = KeyNames.Folder(prefix);
    private readonly KeyLockOptions _lease = new() { TimeToLive = timeToLive };

    /// <inheritdoc/>
    public IDistributedLock CreateLock(string name) => Admitting(name, 1);

    /// <summary>Makes a semaphore.</summary>
    /// <param name="name">Any text.</param>
    /// <param name="maxCount">1 to 10,000, and the same for all callers.</param>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(maxCount, HoldersMax);
        return Admitting(name, maxCount);
    }

    /// <inheritdoc/>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name)
    {
        // Writers' keys have a digit after the tilde, so they are the range below the readers'.
        string queue = QueueOf(name);
        string readers = queue + "~read.";
        return new QueuedReaderWriterLock(new QueuedLock(_client, _lease, name, readers, KeyRange.Between(queue, readers), 1), Admitting(name, 1));
    }

    /// <summary>A name that does not fit into a key stands there as its hash. No escaped name has "%#".</summary>
    private string QueueOf(string name) => KeyNames.Subfolder(_folder, name) is var queue && Encoding.UTF8.GetByteCount(queue) <= QueueBytesMax
        ? queue
        : $"{_folder}%#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))}/";

    /// <summary>The count is in the key, so that the live page can tell holders from waiters.</summary>
    private QueuedLock Admitting(string name, int maxCount)
    {
        string queue = QueueOf(name);
        return new QueuedLock(_client, _lease, name, $"{queue}~{maxCount}.", KeyRange.Prefix(queue), maxCount);
    }
}
