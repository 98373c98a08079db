using DEngine.Core.StateMachine.Services;
using DEngine.Events;
using DEngine.Network.Access;
using DEngine.Protocol.Services;

namespace DEngine.Calls;

/// <summary>
/// Executes the admin requests about a pending external call, and about timers and call results that have failed. See docs/guides/calls.md. Thread-safe.
/// </summary>
internal sealed class CallAndTimerAdmin(ServiceAdmin admin)
{
    /// <summary>The maximum number of entries that are proposed concurrently.</summary>
    private const int Batch = 64;

    public async Task<bool> GiveUpCallAsync(Administrator? by, string name, string key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        return (await admin.ReadAsync(by, name, cancellationToken).ConfigureAwait(false)).PendingCalls.Find(key) is { } call
            && await SendAsync(name, [call.EndAs(CallOutcome.Unknown)], cancellationToken).ConfigureAwait(false) != default;
    }

    public Task<RetryFailedResult> RetryFailedAsync(Administrator? by, string name, long? index, CancellationToken cancellationToken) =>
        ResolveAsync(by, name, index, isRetry: true, cancellationToken);

    public async Task<int> DropFailedAsync(Administrator? by, string name, long? index, CancellationToken cancellationToken) =>
        (await ResolveAsync(by, name, index, isRetry: false, cancellationToken).ConfigureAwait(false)).Succeeded;

    private async Task<RetryFailedResult> ResolveAsync(Administrator? by, string name, long? index, bool isRetry, CancellationToken cancellationToken)
    {
        ServiceData data = await admin.ReadAsync(by, name, cancellationToken).ConfigureAwait(false);
        IEnumerable<FailedCommand> named = index is null ? data.Failed : data.FindFailed(index.Value) is { } one ? [one] : [];
        return await SendAsync(name, named.Select(failed => new ServiceCommand.Resolve(failed.Index, isRetry)), cancellationToken).ConfigureAwait(false);
    }

    private async Task<RetryFailedResult> SendAsync(string name, IEnumerable<ServiceCommand> entries, CancellationToken cancellationToken)
    {
        (int succeeded, int failed) = (0, 0);
        foreach (ServiceCommand[] batch in entries.Chunk(Batch))
        {
            foreach (ServiceReply reply in await admin.SendAsync(name, batch, cancellationToken).ConfigureAwait(false))
            {
                if (reply.Status == ServiceStatus.Failed) failed++;
                else if (!reply.IsTooLate) succeeded++;
            }
        }

        return new RetryFailedResult(succeeded, failed);
    }
}
