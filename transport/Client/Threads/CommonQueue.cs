using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>Awaited, goes on behind what waits in the pool's common queue. <c>Task.Yield</c> would go on in the caller's synchronization context.</summary>
[SuppressMessage("Performance", "CA1822", Justification = "An awaiter has instance members.")]
internal readonly struct CommonQueue : ICriticalNotifyCompletion
{
    public bool IsCompleted => false;

    public CommonQueue GetAwaiter() => this;

    public void GetResult()
    {
    }

    public void OnCompleted(Action continuation) => ThreadPool.QueueUserWorkItem(static run => run(), continuation, preferLocal: false);

    public void UnsafeOnCompleted(Action continuation) => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), continuation, preferLocal: false);
}
