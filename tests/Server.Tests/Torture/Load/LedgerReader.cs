using System.Collections.Concurrent;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>Reads all events of the service, across the faults.</summary>
internal sealed class LedgerReader(History history)
{
    private readonly ConcurrentQueue<LedgerEntry> _entries = [];

    public IReadOnlyCollection<LedgerEntry> Entries => _entries;

    public async Task ReadAsync(Link link, CancellationToken stop)
    {
        EventPosition after = default;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await foreach (ServiceEvent next in ((DEngineClient)link.Wire).Service(Ledger.ServiceName).ReadEventsAsync(after, stop))
                {
                    if (next.Is(out Ledger.Entered? entered)) _entries.Enqueue(new LedgerEntry(entered.Number, history.Now));
                    after = next.Position;
                }
            }
            catch (Exception error) when (Link.ResponseOf(error) is not null)
            {
                await Task.Delay(200, stop);
            }
        }
    }
}
