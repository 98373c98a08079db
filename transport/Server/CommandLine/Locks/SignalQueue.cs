using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Catches signals, and queues them for a single reader.</summary>
internal sealed class SignalQueue : IDisposable
{
    /// <summary>The queue's capacity. Further signals are dropped, just as the system drops a signal that is already pending.</summary>
    private const int QueuedMax = 256;

    private readonly Channel<int> _arrived = Channel.CreateBounded<int>(QueuedMax);
    private readonly List<PosixSignalRegistration> _registrations = [];

    public ChannelReader<int> Arrived => _arrived.Reader;

    public void Catch(IEnumerable<int> signals) =>
        _registrations.AddRange(signals.Select(signal => Signals.Catch(signal, arrived => _arrived.Writer.TryWrite(arrived))));

    public void Dispose() => _registrations.ForEach(registration => registration.Dispose());
}
