using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Engine;
using DEngine.Runtime.EventLoop;

namespace DEngine.StateMachines;

/// <summary>Reads the published state of the application's state machines on the caller's thread.</summary>
internal sealed class MachineReader(NodeContext context, LoopCalls loop)
{
    /// <summary>Reads the published state of a state machine, unless it has halted. The caller must already have confirmed the read's consistency.</summary>
    /// <exception cref="StateMachineHaltedException">The state machine has halted, and did not recover in time.</exception>
    public async ValueTask<TResult> ReadPublishedAsync<TResult>(HostedMachine machine, Func<TResult> read, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (machine.HasEnded) throw new NotReadyException(NodeCondition.Stopped);
            HostedMachine.Availability before = machine.CurrentAvailability;
            if (before.Outage is null)
            {
                // A state machine that halts during the read may roll back to its last good state, so the result is used only if its availability has
                // not changed.
                TResult result = read();
                if (ReferenceEquals(before, machine.CurrentAvailability)) return result;
            }

            await WaitOutOutageAsync(machine, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Like <see cref="ReadPublishedAsync"/>, but for a service's query, which also receives the current time.</summary>
    public async ValueTask<TResult> QueryAsync<TResult>(
        HostedMachine machine, PublishedClock clock, Func<QueryContext, TResult> query, CancellationToken cancellationToken)
    {
        while (true)
        {
            // A snapshot can take the state far ahead of the published clock, which is otherwise updated only at the end of that iteration of the
            // event loop. So after a snapshot has been restored, publish the clock before running the query.
            int restores = machine.Service!.Restores;
            if (machine.RestoresAtLastClockUpdate != restores)
                machine.RestoresAtLastClockUpdate = await loop.AskAsync(PublishClock, cancellationToken).ConfigureAwait(false);
            TResult result = await ReadPublishedAsync(machine, Run, cancellationToken).ConfigureAwait(false);
            if (machine.Service.Restores == restores) return result;
        }

        TResult Run()
        {
            (TimeSpan time, DateTimeOffset date) = clock.Read();
            return query(new QueryContext { Time = time, UtcNow = date });
        }

        int PublishClock(Node node, TimeSpan _)
        {
            clock.Update(node, context.Clock.Now);
            return machine.Service.Restores;
        }
    }

    /// <summary>Waits until a state machine serves reads again, as long as it can recover without an operator and the request has not timed out.</summary>
    /// <exception cref="StateMachineHaltedException">The state machine cannot recover by itself, or did not recover in time.</exception>
    private async Task WaitOutOutageAsync(HostedMachine machine, CancellationToken cancellationToken)
    {
        for (TimeSpan began =
            context.Clock.Now; machine.CurrentAvailability.Outage is { } outage; await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false))
        {
            (bool mayRecover, string? problem) = await loop.AskAsync(CheckOutage, cancellationToken).ConfigureAwait(false);
            bool isLate = context.Services.RequestTimeout != Timeout.InfiniteTimeSpan && context.Clock.Now - began > context.Services.RequestTimeout;
            if (!mayRecover || isLate) throw new StateMachineHaltedException(problem ?? outage);
        }

        (bool MayRecover, string? Problem) CheckOutage(Node node, TimeSpan now)
        {
            Replica replica = node.Machines!.Set.Find(machine.Name)!;
            return (node.Machines.MayRecover(replica, now), node.Machines.ProblemOf(replica));
        }
    }
}
