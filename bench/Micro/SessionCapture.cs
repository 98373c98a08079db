using BenchmarkDotNet.Attributes;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Micro;

/// <summary>Measures what a snapshot costs the event loop with the maximum number of sessions, each with the maximum number of remembered replies.</summary>
[MemoryDiagnoser]
public class SessionCapture
{
    private readonly SessionTable _sessions = new(new SessionOptions());

    [GlobalSetup]
    public void Fill()
    {
        var most = new SessionOptions();
        for (long index = 1; _sessions.Count < most.SessionsMax; index += 2)
        {
            ulong id = _sessions.Register(new LogPosition(1, index));
            _sessions.Admit(index + 1, new SessionEnvelope(id, 1, 0, default), default, out Session? session, out _);
            for (int sequence = 1; sequence <= most.RememberedRepliesMax; sequence++) session!.OwnReplies().Remember((ulong)sequence, default, "a reply"u8);
        }
    }

    [Benchmark]
    public object Capture() => _sessions.Capture();
}
