using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>Counts the rejected attempts at commands, and reports at most one of them per interval.</summary>
internal sealed class RejectionCounter(PendingWriteTracker ledger, INodeObserver observer, TimeSpan interval)
{
    private TimeSpan _nextReportAt;

    public long Total { get; private set; }

    public void Add(CommandStatus status, TimeSpan now)
    {
        Total++;
        if (now < _nextReportAt) return;
        _nextReportAt = now + interval;
        observer.OnEvent(new CommandRejected(status, ledger.Count, ledger.Bytes));
    }
}
