using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Engine;
using DEngine.Runtime.EventLoop;

namespace DEngine.StateMachines;

/// <summary>Reads the published state of the application's state machines on the caller's thread.</summary>
internal sealed class MachineReader(NodeContext context, LoopCalls loop)
{
    /// <summary>How long a read waits for a database's writes, unless the request timeout is longer. SQLite's clients wait as long for its lock.</summary>
    private static readonly TimeSpan BacklogTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Waits until a database's thread has published the commands that this node has applied so far. Another node may already have replied to them.
    /// </summary>
    /// <param name="machine">Any state machine.</param>
    /// <param name="hasTimeout">Whether to give up after a while.</param>
    /// <param name="blocks">Whether to wait on the caller's thread, which needs no thread of the pool.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="OverloadedException">The commands have taken too long.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted, and did not recover in time.</exception>
    public async ValueTask WaitForBacklogAsync(HostedMachine machine, bool hasTimeout, bool blocks, CancellationToken cancellationToken)
    {
        BacklogProgress progress = machine.Progress;
        long target = progress.AcceptedIndex;
        if (progress.FinishedIndex >= target) return;
        TimeSpan began = context.Clock.Now, timeout = context.Services.RequestTimeout > BacklogTimeout ? context.Services.RequestTimeout : BacklogTimeout;
        hasTimeout &= context.Services.RequestTimeout != Timeout.InfiniteTimeSpan;
        for (Task next = progress.Next; progress.FinishedIndex < target; next = progress.Next)
        {
            TimeSpan left = timeout - (context.Clock.Now - began);
            if (machine.HasEnded) throw new NotReadyException(NodeCondition.Stopped);
            if (hasTimeout && left <= TimeSpan.Zero)
            {
                throw new OverloadedException(
                    $"The query has waited {timeout.TotalSeconds:0} s for a long write in the database \"{machine.Name}\". Retry it, or use eventual "
                    + $"consistency, which does not wait. `dengine machine show {machine.Name}` shows the write.");
            }

            // A wait cannot be longer than about 24 days.
            if (!hasTimeout || left > BacklogTimeout) left = BacklogTimeout;
            if (machine.CurrentAvailability.Outage is not null) await WaitOutOutageAsync(machine, cancellationToken).ConfigureAwait(false);
            else if (blocks) _ = next.Wait(left, cancellationToken);
            else await next.WaitAsync(left, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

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
