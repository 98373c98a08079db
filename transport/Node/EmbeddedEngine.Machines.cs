using DEngine.Core.StateMachine;
using DEngine.Network.Access;

namespace DEngine;

/// <content>Methods to use, inspect and administer the application's state machines.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>Gets a handle for using one of the state machines in <see cref="EngineServices.StateMachines"/> through this node.</summary>
    /// <typeparam name="TMachine">The type of the state machine.</typeparam>
    /// <param name="name">The name of the state machine, or null to select the only state machine of this type.</param>
    /// <exception cref="InvalidOperationException">No state machine matches, or more than one does.</exception>
    public IReplicated<TMachine> StateMachine<TMachine>(string? name = null)
        where TMachine : class, IStateMachine => Parts.Machines.Of<TMachine>(name, fence: 0);

    /// <summary>
    /// Gets the status of the application's state machines, sorted by name, including their versions and the members on which they have halted (stopped
    /// applying commands after a fault). The result reflects the log entries that this node has applied.
    /// </summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<IReadOnlyList<StateMachineStatus>> GetStateMachinesAsync(CancellationToken cancellationToken = default) =>
        Parts.MachineAdmin.GetStateMachinesAsync(cancellationToken);

    /// <summary>
    /// Gets the details of a state machine on this node: the first bytes of its state, and its timers, external calls, events and handlers. This also works if
    /// the state machine has halted (stopped applying commands after a fault).
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="timersMax">
    /// The maximum number of timers to list. The same limit applies to external calls and to failures. The counts include all of them.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">No state machine has this name.</exception>
    public Task<StateMachineDetails> GetStateMachineAsync(string name, int timersMax = 10, CancellationToken cancellationToken = default) =>
        Parts.Inspector.GetStateMachineAsync(Caller.Trusted, name, timersMax, withState: true, cancellationToken);

    /// <summary>Gets the last 100 commands and timers that this node has passed to a state machine since startup, oldest first.</summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">No state machine has this name.</exception>
    public async Task<IReadOnlyList<StateMachineCommand>> GetRecentCommandsAsync(string name, CancellationToken cancellationToken = default) =>
        (await Parts.Inspector.GetRecentLogAsync(Caller.Trusted, name, cancellationToken).ConfigureAwait(false)).Commands;

    /// <summary>
    /// Writes the complete state of a service or JSON state machine to a stream as JSON, consistent as of a single log entry. Commands continue to be applied
    /// in the meantime.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="destination">The stream to write to. It is left open.</param>
    /// <param name="cancellationToken">A token that cancels the write.</param>
    /// <exception cref="InvalidRequestException">No state machine has this name, or this node cannot show its state.</exception>
    public Task WriteStateAsync(string name, Stream destination, CancellationToken cancellationToken = default) =>
        Parts.Inspector.WriteStateAsync(Caller.Trusted, name, destination, cancellationToken);

    /// <summary>
    /// Switches the cluster to the higher version number that a state machine's new code declares. Deploy that code on all members first. Before this call,
    /// every node can roll back to the previous code; afterwards, the state machine halts (stops applying commands) on a node with older code. You can call
    /// this method on any node, and it is safe to retry.
    /// </summary>
    /// <remarks>
    /// This method waits up to an hour for the migration, but only for <see cref="EngineServices.RequestTimeout"/> while a majority of the voters is
    /// unreachable. It does not throw if the migration of a <c>ReplicatedDatabase</c> fails: call <c>MigrateAsync</c> afterward, or read
    /// <see cref="StateMachineStatus.MigrationProblem"/>.
    /// </remarks>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>The cluster's version of the state machine.</returns>
    /// <exception cref="InvalidRequestException">A member runs older code, and the message names that member. Nothing was changed.</exception>
    public Task<int> RaiseVersionAsync(string name, CancellationToken cancellationToken = default) =>
        Parts.MachineAdmin.RaiseVersionAsync(by: null, name, cancellationToken);

    /// <summary>
    /// Makes every node skip the command on which a state machine has halted (stopped applying commands after a fault), and continue with the following
    /// commands. You can call this method on any node.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="index">The index of the log entry to skip, as given in the halt message and in <see cref="StateMachineMember.HaltedAt"/>.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">
    /// The state machine has not halted on that entry, or a majority has applied the entry. Nothing was changed.
    /// </exception>
    public Task SkipCommandAsync(string name, long index, CancellationToken cancellationToken = default) =>
        Parts.MachineAdmin.SkipCommandAsync(by: null, name, index, cancellationToken);

    /// <summary>
    /// Stops a running write or migration of a replicated database on every node, and rolls it back. Its caller learns that nothing was written. You can call
    /// this method on any node, and it is safe to retry.
    /// </summary>
    /// <param name="name">The name of the database.</param>
    /// <param name="index">The index of the write's log entry, as given in <see cref="StateMachineStatus.RunningIndex"/>.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>True if the write was canceled; false if a node had already finished it, in which case it takes effect on every node.</returns>
    /// <exception cref="InvalidRequestException">The state machine is not a database, or that entry is not running. Nothing was changed.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// A member is down or has restarted, and may have finished the write. The database halts until <see cref="SkipCommandAsync"/> discards the write.
    /// </exception>
    public Task<bool> CancelCommandAsync(string name, long index, CancellationToken cancellationToken = default) =>
        Parts.MachineAdmin.CancelCommandAsync(by: null, name, index, cancellationToken);

    /// <summary>
    /// Resumes a state machine that has halted (stopped applying commands after a fault), by making all members use one member's copy of its state. The other
    /// members' copies are lost. This works even if the chosen copy contradicts results that the members had agreed on. You can call this method on any node.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="nodeId">The ID of the member whose state is adopted.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">The state machine has not halted, or that member does not run it. Nothing was changed.</exception>
    public Task AdoptStateAsync(string name, uint nodeId, CancellationToken cancellationToken = default) =>
        Parts.MachineAdmin.AdoptStateAsync(by: null, name, nodeId, cancellationToken);

    /// <summary>
    /// Makes an event handler skip the event on which it is stuck, and continue with the next one. A running invocation for that event is canceled. You can
    /// call this method on any node, and it is safe to retry.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="handler">The name of the handler, such as <c>Mailer:Sold</c>. <c>Mailer</c> is enough if it handles only one type of event.</param>
    /// <param name="position">The position of the event, as given in the error that the leader logs.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>True if the event was skipped; false if the handler was already past it, in which case nothing was changed.</returns>
    /// <exception cref="InvalidRequestException">The handler does not exist, or this is not its next event. Nothing was changed.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing was changed.</exception>
    public Task<bool> SkipEventAsync(string name, string handler, EventPosition position, CancellationToken cancellationToken = default) =>
        Parts.HandlerAdmin.SkipEventAsync(by: null, name, handler, position, cancellationToken);

    /// <summary>
    /// Removes the cluster's record of an event handler and its progress, and discards all events that are pending for it. If the application on the leader
    /// still registers the handler, the handler starts again, and receives only new events. You can call this method on any node.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="handler">The name of the handler, such as <c>Mailer:Sold</c>. <c>Mailer</c> is enough if it handles only one type of event.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>True if the handler was removed; false if the log has no such handler, in which case nothing was changed.</returns>
    /// <exception cref="InvalidRequestException">The state machine does not exist, or the name matches several handlers. Nothing was changed.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing was changed.</exception>
    public Task<bool> RemoveEventHandlerAsync(string name, string handler, CancellationToken cancellationToken = default) =>
        Parts.HandlerAdmin.RemoveEventHandlerAsync(by: null, name, handler, cancellationToken);

    /// <summary>
    /// Ends a pending external call (a service's request to another system) with the outcome <see cref="CallOutcome.Unknown"/>, and cancels its current
    /// attempt. You can call this method on any node.
    /// </summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="key">The key of the external call.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>True if the external call was ended; false if none with this key is pending, in which case nothing was changed.</returns>
    /// <exception cref="InvalidRequestException">
    /// The service does not exist, or its code does not have this type of external call. Nothing was changed.
    /// </exception>
    /// <exception cref="StateMachineHaltedException">The service has halted. Nothing was changed.</exception>
    public Task<bool> GiveUpCallAsync(string name, string key, CancellationToken cancellationToken = default) =>
        Parts.CallAndTimerAdmin.GiveUpCallAsync(by: null, name, key, cancellationToken);

    /// <summary>
    /// Retries a timer's command, or the result of an external call (a request to another system), on which the state machine threw an exception. The retry
    /// uses the state machine's current state and version, so deploy a fix as a new version and call <see cref="RaiseVersionAsync"/> first. You can call this
    /// method on any node, and it is safe to retry.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="index">The <see cref="StateMachineFailure.Index"/> of the failure, or null to retry all failures, oldest first.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">The state machine does not exist, or its code can no longer deserialize one of the commands.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing was changed.</exception>
    public Task<RetryFailedResult> RetryFailedAsync(string name, long? index = null, CancellationToken cancellationToken = default) =>
        Parts.CallAndTimerAdmin.RetryFailedAsync(by: null, name, index, cancellationToken);

    /// <summary>
    /// Discards a timer's command, or the result of an external call (a request to another system), that was kept because the state machine threw an exception
    /// on it. It can then no longer be retried. You can call this method on any node, and it is safe to retry.
    /// </summary>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="index">The <see cref="StateMachineFailure.Index"/> of the failure, or null to discard all failures.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>The number of failures that were discarded.</returns>
    /// <exception cref="InvalidRequestException">The state machine does not exist. Nothing was changed.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing was changed.</exception>
    public Task<int> DropFailedAsync(string name, long? index, CancellationToken cancellationToken = default) =>
        Parts.CallAndTimerAdmin.DropFailedAsync(by: null, name, index, cancellationToken);
}
