using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.Protocol.Client;

namespace DEngine.StateMachines;

/// <summary>
/// Runs the requests that start a migration. A migration blocks every node's event loop, unless it is a database's from feature level 0.9, so these requests
/// outlive the request timeout. A blocked node keeps its connections open, and a node that is down or frozen does not, so the usual timeout applies only while
/// a majority is unreachable. Thread-safe.
/// </summary>
/// <param name="service">Executes the requests.</param>
/// <param name="reachesMajority">Returns whether this node is connected to a majority of the voters.</param>
internal sealed class MigrationWait(StoreService service, Func<bool> reachesMajority)
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(1), PollInterval = TimeSpan.FromMilliseconds(100);

    private TimeSpan Limit => service.Errors.Timeout > WaitMax ? service.Errors.Timeout : WaitMax;

    /// <summary>Returns the deadline of an operation that starts now. All waits of one operation share it.</summary>
    public TimeSpan NewDeadline() => service.Now + Limit;

    /// <summary>Sends a command once, because a retry would run a migration that fails a second time. Then waits until this node has applied it.</summary>
    public async ValueTask<T> ExecuteAsync<T>(
        RequestContext context, CommandBuffer command, ReplyForm<T> form, TimeSpan deadline, CancellationToken cancellationToken)
    {
        T reply = await WaitAsync(
            token => service.ExecuteAsync(context, command, form with { Timeout = Limit }, token).AsTask(), lastError: static () => null, deadline,
            cancellationToken).ConfigureAwait(false);

        // The other nodes may still be migrating, and the caller's next request should find a cluster that serves it. The reply is valid in any case.
        await CatchUpAsync(deadline, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return reply;
    }

    /// <summary>Like <see cref="StoreService.CatchUpAsync"/>, but also waits for a migration that is already running.</summary>
    public async Task CatchUpAsync(TimeSpan deadline, CancellationToken cancellationToken)
    {
        string? lastError = null;
        _ = await WaitAsync(
            async token =>
            {
                while (true)
                {
                    try
                    {
                        return await service.CatchUpAsync(token).ConfigureAwait(false);
                    }
                    catch (NoLeaderException failure) when (reachesMajority())
                    {
                        lastError = failure.Message;
                        await Task.Delay(LoopCalls.Pause, token).ConfigureAwait(false);
                    }
                }
            },
            () => lastError, deadline, cancellationToken).ConfigureAwait(false);
    }

    private async Task<T> WaitAsync<T>(Func<CancellationToken, Task<T>> send, Func<string?> lastError, TimeSpan deadline, CancellationToken cancellationToken)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<T> request = send(cancellation.Token);
        TimeSpan reachedAt = service.Now;
        while (service.Now < deadline && service.Now - reachedAt < service.Errors.Timeout)
        {
            if (await Task.WhenAny(request, Task.Delay(PollInterval, CancellationToken.None)).ConfigureAwait(false) == request)
                return await request.ConfigureAwait(false);
            if (reachesMajority()) reachedAt = service.Now;
        }

        string cause = service.Now < deadline ? "fewer than a majority of the voters are reachable"
            : $"the cluster has not responded for {Limit.TotalMinutes:0} minutes: a migration is still running, or no leader can be elected";
        await cancellation.CancelAsync().ConfigureAwait(false);
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            string detail = lastError() is { } error ? $" The last attempt failed with: {error}" : "";
            throw new NoLeaderException($"No leader accepted the request, because {cause}. Nothing was changed.{detail}");
        }
        catch (UnknownOutcomeException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new UnknownOutcomeException(
                $"The outcome is unknown, because {cause}. The migration may have run, or may still run. It is safe to retry, except for ExecuteSql.");
        }
    }
}
