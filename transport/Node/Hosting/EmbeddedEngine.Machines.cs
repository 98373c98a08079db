using DEngine.Core.StateMachine;
using DEngine.Network.Access;

namespace DEngine;

/// <content>The application's state machines: using them, looking into them, and an operator's orders.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>One of <see cref="EngineServices.StateMachines"/>, through this node.</summary>
    /// <param name="name">Null: the only one of that type.</param>
    /// <exception cref="InvalidOperationException">There is no such state machine, or more than one.</exception>
    public IReplicated<TMachine> StateMachine<TMachine>(string? name = null)
        where TMachine : class, IStateMachine => Parts.Machines.Of<TMachine>(name, fence: 0);

    /// <summary>The application's state machines in order of name: their versions, and where they have halted. As far as this node has applied the log.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<IReadOnlyList<StateMachineStatus>> GetStateMachinesAsync(CancellationToken cancellationToken = default) =>
        Parts.MachineOrders.GetStateMachinesAsync(cancellationToken);

    /// <summary>A state machine as this node holds it: the start of its state, its timers, calls, events and handlers. It works while it is halted too.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="timersMax">So many timers are listed, and as many calls and failures; all are counted.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">There is no state machine of that name.</exception>
    public Task<StateMachineDetails> GetStateMachineAsync(string name, int timersMax = 10, CancellationToken cancellationToken = default) =>
        Parts.Inspector.GetStateMachineAsync(Caller.Trusted, name, timersMax, withState: true, cancellationToken);

    /// <summary>The last 100 commands and timers that this node has given to a state machine since it started, oldest first.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">There is no state machine of that name.</exception>
    public async Task<IReadOnlyList<StateMachineCommand>> GetRecentCommandsAsync(string name, CancellationToken cancellationToken = default) =>
        (await Parts.Inspector.GetRecentLogAsync(Caller.Trusted, name, cancellationToken).ConfigureAwait(false)).Commands;

    /// <summary>Writes the whole state of a service or a JSON state machine, as of one entry, as JSON. Commands go on meanwhile.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="destination">Stays open.</param>
    /// <param name="cancellationToken">Stops the writing.</param>
    /// <exception cref="InvalidRequestException">There is no state machine of that name, or this node cannot show its state.</exception>
    public Task WriteStateAsync(string name, Stream destination, CancellationToken cancellationToken = default) =>
        Parts.Inspector.WriteStateAsync(Caller.Trusted, name, destination, cancellationToken);

    /// <summary>
    /// Ends a release: raises a state machine's version in the log to the one that all members run. Until then every node can go back to the code before;
    /// afterwards older code halts. At any node; may be repeated.
    /// </summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The cluster's version.</returns>
    /// <exception cref="InvalidRequestException">A member runs older code; the message names it. Nothing has happened.</exception>
    public Task<int> RaiseVersionAsync(string name, CancellationToken cancellationToken = default) =>
        Parts.MachineOrders.RaiseVersionAsync(by: null, name, cancellationToken);

    /// <summary>Has every node leave out the command on which a state machine has halted, and go on with those after it. At any node.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="index">The entry that its message names: <see cref="StateMachineMember.HaltedAt"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">It has not halted on that entry, or a majority has applied it. Nothing has happened.</exception>
    public Task SkipCommandAsync(string name, long index, CancellationToken cancellationToken = default) =>
        Parts.MachineOrders.SkipCommandAsync(by: null, name, index, cancellationToken);

    /// <summary>
    /// Declares one member's state of a halted state machine the right one, whatever was agreed before. The others take it from there, and theirs is lost. At any
    /// node.
    /// </summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="nodeId">The member.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">It has not halted, or that member does not run it. Nothing has happened.</exception>
    public Task AdoptStateAsync(string name, uint nodeId, CancellationToken cancellationToken = default) =>
        Parts.MachineOrders.AdoptStateAsync(by: null, name, nodeId, cancellationToken);

    /// <summary>Has a handler give up the event at which it is stuck, and go on with the next. A call for that event is cancelled. At any node; may be repeated.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="handler">Such as <c>Mailer:Sold</c>. <c>Mailer</c> is enough if it handles one type of event.</param>
    /// <param name="position">Of the event, as the error in the leader's log names it.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>False: the handler was past that event already, and nothing has happened.</returns>
    /// <exception cref="InvalidRequestException">There is no such handler, or that is not its next event. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    public Task<bool> SkipEventAsync(string name, string handler, EventPosition position, CancellationToken cancellationToken = default) =>
        Parts.HandlerOrders.SkipEventAsync(by: null, name, handler, position, cancellationToken);

    /// <summary>
    /// Takes a handler out of the log, and gives up all events that are kept for it. If the leader's program still has the handler, it begins again with the next
    /// event. At any node.
    /// </summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="handler">Such as <c>Mailer:Sold</c>. <c>Mailer</c> is enough if it handles one type of event.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>False: the log has no such handler, and nothing has happened.</returns>
    /// <exception cref="InvalidRequestException">There is no such state machine, or the name fits several handlers. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    public Task<bool> RemoveEventHandlerAsync(string name, string handler, CancellationToken cancellationToken = default) =>
        Parts.HandlerOrders.RemoveEventHandlerAsync(by: null, name, handler, cancellationToken);

    /// <summary>Ends a pending call as <see cref="CallOutcome.Unknown"/>, and cancels its attempt. At any node.</summary>
    /// <param name="name">Of the service.</param>
    /// <param name="key">Of the call.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>False: no call with this key is pending, and nothing has happened.</returns>
    /// <exception cref="InvalidRequestException">There is no such service, or its code lacks that type of call. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The service has halted. Nothing has happened.</exception>
    public Task<bool> GiveUpCallAsync(string name, string key, CancellationToken cancellationToken = default) =>
        Parts.KeptOrders.GiveUpCallAsync(by: null, name, key, cancellationToken);

    /// <summary>Runs a timer, or the result of a call, whose command has thrown, once more with today's code and state. At any node; may be repeated.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="index">See <see cref="StateMachineFailure.Index"/>. Null: all that are kept, the oldest first.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">There is no such state machine, or its code can no longer read one of the commands.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    public Task<RetryFailedResult> RetryFailedAsync(string name, long? index = null, CancellationToken cancellationToken = default) =>
        Parts.KeptOrders.RetryFailedAsync(by: null, name, index, cancellationToken);

    /// <summary>Forgets a timer, or the result of a call, whose command has thrown. The state machine never gets it. At any node; may be repeated.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="index">See <see cref="StateMachineFailure.Index"/>. Null: all that are kept.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>How many were dropped.</returns>
    /// <exception cref="InvalidRequestException">There is no such state machine. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    public Task<int> DropFailedAsync(string name, long? index, CancellationToken cancellationToken = default) =>
        Parts.KeptOrders.DropFailedAsync(by: null, name, index, cancellationToken);
}
