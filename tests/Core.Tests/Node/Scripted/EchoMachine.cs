using System.Buffers;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>A state machine without a state: the reply is the command.</summary>
internal sealed class EchoMachine : IStateMachine
{
    /// <summary>A command that begins with this cannot be applied.</summary>
    public const byte Unknown = 0xFF;

    public long PublishedIndex { get; private set; }

    public int Publications { get; private set; }

    /// <summary>Restores that were begun, and neither put in place nor disposed of.</summary>
    public int OpenRestores { get; private set; }

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => reply.Write(command);

    public bool CanApply(ReadOnlySpan<byte> command) => command is not [Unknown, ..];

    public void Publish(long appliedIndex) => (PublishedIndex, Publications) = (appliedIndex, Publications + 1);

    public IStateCapture Capture() => new Nothing(null);

    public IStateRestore BeginRestore()
    {
        OpenRestores++;
        return new Nothing(this);
    }

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        OpenRestores--;
        PublishedIndex = appliedIndex;
    }

    private sealed class Nothing(EchoMachine? restored) : IStateCapture, IStateRestore
    {
        public bool WriteNext(IBufferWriter<byte> output) => false;

        public void Read(ReadOnlySpan<byte> piece)
        {
        }

        public void Dispose()
        {
            if (restored is not null) restored.OpenRestores--;
        }
    }
}
