using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.StateMachine.Applying;

/// <summary>
/// A state machine whose state is its commands, each of which it emits, echoes and saves as one piece. It rejects "?", and cannot save
/// "unfit". Its digests are never 0.
/// </summary>
internal sealed class TracedMachine : IStateMachine, IDisposable
{
    public List<string> State { get; private set; } = [];

    public ApplyContext Context { get; private set; }

    public long Published { get; private set; }

    public int Restores { get; private set; }

    /// <summary>Captures and restores that have not been disposed of.</summary>
    public int OpenCopies { get; private set; }

    public bool IsDisposed { get; private set; }

    public ulong StateDigest => DigestOf(State);

    public ulong ComputeDigest() => 7 * StateDigest;

    public bool CanApply(ReadOnlySpan<byte> command) => !command.SequenceEqual("?"u8);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        Context = context;
        State.Add(Encoding.UTF8.GetString(command));
        context.Emit(command);
        reply.Write(command);
    }

    public void Publish(long appliedIndex) => Published = appliedIndex;

    public IStateCapture Capture() => Hold([.. State]);

    public IStateRestore BeginRestore() => Hold([]);

    public void Restore(IStateRestore restore, long appliedIndex) => (State, Published, Restores) = (((Copy)restore).State, appliedIndex, Restores + 1);

    public void Dispose() => IsDisposed = true;

    private static ulong DigestOf(List<string> state) => 1000 + (ulong)state.Sum(command => command.Length);

    private Copy Hold(List<string> state)
    {
        OpenCopies++;
        return new Copy(this, state);
    }

    private sealed class Copy(TracedMachine owner, List<string> state) : IStateCapture, IStateRestore
    {
        private int _next;

        public List<string> State => state;

        public ulong StateDigest => DigestOf(state);

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_next == state.Count) return false;
            if (state[_next] == "unfit") throw new CaptureFailedException("It is unfit.");
            output.Write(Encoding.UTF8.GetBytes(state[_next++]));
            return true;
        }

        public void Read(ReadOnlySpan<byte> piece) => state.Add(Encoding.UTF8.GetString(piece));

        public void Dispose() => owner.OpenCopies--;
    }
}
