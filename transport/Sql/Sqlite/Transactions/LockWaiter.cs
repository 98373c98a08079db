using DEngine.Core.StateMachine.Locks;
using DEngine.StateMachines;

namespace DEngine.Sqlite;

/// <summary>A user of the write lock for which a caller waits. A synchronous wait for its tasks needs no thread of the pool.</summary>
internal class LockWaiter(bool isTransaction, IWriteLockSender via) : LockUser(isTransaction)
{
    /// <summary>Gets the handle through which the caller uses the database.</summary>
    public IWriteLockSender Via => via;

    /// <summary>Gets the signal that the user has started, or has ended without starting.</summary>
    public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Gets or sets who had the lock when this user gave up waiting for it.</summary>
    public string? Obstacle { get; set; }
}
