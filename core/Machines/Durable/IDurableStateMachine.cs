using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;

namespace DEngine;

/// <summary>
/// A custom state machine that keeps its state in files that outlive the process, such as an embedded database. The node's checkpoints then reference those
/// files instead of copying the state, and startup opens them instead of rebuilding the state.
/// </summary>
/// <remarks>
/// <para>
/// <b>Directories.</b> The engine creates, names and deletes the directories, inside the node's data directory. A new instance has the initial state and no
/// directory. Keep that state small, because the engine copies it into memory at every startup. Before the first command, the engine either opens a directory
/// (<see cref="Open"/>), or restores a state into an empty one (<see cref="BeginRestore(string)"/>). The instances of tools and of nodes without a data
/// directory never get one: they are used like any other <see cref="IStateMachine"/>, through <see cref="IStateMachine.BeginRestore"/> and
/// <see cref="IStateMachine.Publish"/>, and keep their state in memory or in scratch files.
/// </para>
/// <para>
/// <b>Atomicity.</b> In a directory, every group of changes ends with <see cref="Publish(long, in StateReceipt)"/>, which must store the changes and their
/// receipt (the engine's record of the commands that made them) in one atomic write. Store nothing before that call. After a crash or a power loss, the
/// directory must hold exactly the state of its newest receipt. Groups that were published after the last <see cref="BeginSync"/> may be lost, newest first.
/// Receipts are not part of the state, and groups differ between nodes, so captures and digests must leave the receipts out.
/// <see cref="IVersionedStateMachine.OnVersionRaised"/> always has a group to itself, and must not commit it.
/// </para>
/// <para>
/// <b>Changing directories.</b> <see cref="Open"/> and <see cref="IStateMachine.Restore"/> discard unpublished changes, and close the previous directory
/// without deleting it. Earlier captures and sync actions must keep working, or throw <see cref="ObjectDisposedException"/>. The engine deletes a directory
/// only after they have ended, but does not wait for queries.
/// <see cref="IDisposable.Dispose"/> also discards unpublished changes, and neither deletes nor needs to flush anything.
/// </para>
/// <para>
/// <b>Errors.</b> Throw an <see cref="IOException"/> from any member, capture or restore for a failure that is local to this node. Only this replica halts.
/// After a <see cref="DiskFullException"/>, the engine opens the directory again from time to time, and continues when there is space. After a
/// <see cref="StorageDamagedException"/>, which reports corruption, or a failed sync, it copies the state from a peer. After any other
/// <see cref="IOException"/>, it tries both. Other exceptions, and <see cref="EndOfStreamException"/>, count as bugs in the application, as for any state
/// machine. After an exception on the event loop, the engine calls <see cref="Open"/> or <see cref="IStateMachine.Restore"/> before it applies or publishes
/// anything. If reading a capture for a peer or a backup fails, only that transfer fails, unless the exception is a <see cref="StorageDamagedException"/>.
/// </para>
/// <para>
/// <b>Threads.</b> <see cref="BeginRestore(string)"/> and the action that <see cref="BeginSync"/> returns can run on another thread, concurrently with the
/// event loop. The other members of this interface are called on the event loop, or during startup, and never concurrently.
/// </para>
/// <para>See docs/guides/durable-state-machines.md.</para>
/// </remarks>
public interface IDurableStateMachine : IVersionedStateMachine
{
    /// <summary>
    /// Gets the first <see cref="IVersionedStateMachine.Version"/> of this state machine that implements this interface, which is 1 for a new application.
    /// While the cluster uses an older version, checkpoints contain the full state, so that the application can still be rolled back. Startup rejects a
    /// value that is greater than <see cref="IVersionedStateMachine.Version"/>.
    /// </summary>
    int FirstDurableVersion { get; }

    /// <summary>
    /// Gets the approximate size of the published state in bytes. The leader uses it to decide how much log to keep for a follower that is down. It is read
    /// about once per heartbeat interval while a directory is open, so it must be cheap.
    /// </summary>
    long SizeInBytes { get; }

    /// <summary>
    /// Starts building a state from a snapshot in an empty directory, separately from the current state. If the result is passed to
    /// <see cref="IStateMachine.Restore"/>, that directory becomes the open one, and <see cref="Publish(long, in StateReceipt)"/> follows with its first
    /// receipt. Otherwise the result is disposed of, which must close its files.
    /// </summary>
    /// <param name="directory">The full path of an existing, empty directory.</param>
    /// <returns>The state that is being built. It need not survive a crash until the next <see cref="BeginSync"/>.</returns>
    IStateRestore BeginRestore(string directory);

    /// <summary>
    /// Discards unpublished changes, replaces the current state with the one that is stored in a directory, and makes it visible to readers. The engine calls
    /// this method at startup, and after a halt, when the directory may be the one that is already open. It should not read the whole state.
    /// </summary>
    /// <param name="directory">The full path of a directory that <see cref="BeginRestore(string)"/> has filled, possibly in an earlier process.</param>
    /// <returns>The <see cref="StateReceipt.Number"/> of the newest receipt in the directory, or 0 if it has none.</returns>
    /// <exception cref="StorageDamagedException">The files are missing or corrupted. Do not create a new state in their place.</exception>
    long Open(string directory);

    /// <summary>Reads a receipt from the open directory. The engine calls this method only after <see cref="Open"/>, before it applies new commands.</summary>
    /// <param name="number">The <see cref="StateReceipt.Number"/> of the receipt.</param>
    /// <returns>The receipt's <see cref="StateReceipt.Bytes"/>, or null if the directory has no receipt with that number.</returns>
    byte[]? ReadReceipt(long number);

    /// <summary>
    /// Stores all changes since the previous publish together with a receipt, in one atomic write, and makes them visible to readers. The write need not be
    /// flushed to disk (fsync). While a directory is open, <see cref="IStateMachine.Publish"/> is called only if nothing has been applied since the previous
    /// publish.
    /// </summary>
    /// <param name="appliedIndex">The index of the last log entry that the state includes.</param>
    /// <param name="receipt">
    /// The receipt to store, even if the state has not changed. Delete the receipts before its <see cref="StateReceipt.DeleteBefore"/>.
    /// </param>
    void Publish(long appliedIndex, in StateReceipt receipt);

    /// <summary>Prepares to flush everything that has been published in the open directory to disk (fsync), for a checkpoint. It must be cheap.</summary>
    /// <returns>
    /// An action that the engine runs at most once, on another thread, while commands continue to be applied. When it returns, the state and the receipts as
    /// of this call must survive a power loss, including what an earlier process wrote. The engine then flushes the names of the files in the directory, but
    /// not those in subdirectories. The action may throw <see cref="DiskFullException"/> if no published data was lost, which postpones the checkpoint, and
    /// halts the replica the third time in a row. Any other exception counts as corruption, even after a restart.
    /// </returns>
    Action BeginSync();

    /// <summary>
    /// Throws if a failure has been detected outside the engine's calls, such as corruption that a query has found. The engine calls this method about once
    /// per heartbeat interval while a directory is open. The default implementation does nothing.
    /// </summary>
    /// <exception cref="StorageDamagedException">The files in the open directory are corrupted.</exception>
    void CheckHealth()
    {
    }
}
