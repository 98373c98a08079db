using System.Buffers;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Tests.Machines;

/// <summary>One replica of a service whose commands apply a change that the test supplies.</summary>
internal sealed class ChangingService<TState> : ReplicatedService<TState>
{
    private Func<TState, TState> _change = state => state;

    public ChangingService(TState initial, JsonSerializerOptions? json = null)
        : base(initial, json: json)
    {
        AddCommand<Change, bool>((state, _, context) =>
        {
            context.Emit(new Changed());
            return (_change(state), true);
        });
        AddCommand<Shrink, bool>((state, _, _) => (_change(state), true)).Shrinks();
        Core = ServiceCore.Adopt(this)!;
        Core.HaltWarnings.Listen(Warnings.Add);
    }

    public FeatureLevel Level { get; set; } = FeatureLevel.Fifth;

    public List<string> Warnings { get; } = [];

    public ServiceCore Core { get; }

    private IStateMachine Machine => this;

    /// <returns>The reason why the command failed, or null if it was applied.</returns>
    public string? Apply(Func<TState, TState> change, bool shrinks = false)
    {
        _change = change;
        var type = (CommandType)Core.Messages.Find(shrinks ? nameof(Shrink) : nameof(Change))!;
        CommandOutcome outcome = type.Run("{}"u8, new ApplyContext(1) { Level = Level, Version = 1, DateMs = 1 });
        Machine.Publish(1);
        return outcome.Failure?.Message;
    }

    public void RaiseVersion(Func<TState, TState> change)
    {
        _change = change;
        ((IVersionedStateMachine)this).OnVersionRaised(1, new ApplyContext(1) { Level = Level, Version = 2 });
    }

    public bool CanBeSaved()
    {
        try
        {
            using IStateCapture capture = Machine.Capture();
            for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece);) piece.ResetWrittenCount();
            return true;
        }
        catch (CaptureFailedException)
        {
            return false;
        }
    }

    /// <summary>Replaces the state by its own snapshot, with which it shares nothing.</summary>
    public void Reload()
    {
        using IStateCapture capture = Machine.Capture();
        IStateRestore restore = Machine.BeginRestore();
        foreach (byte[] piece in CopyingWriter.Pieces(capture.WriteNext)) restore.Read(piece);
        Machine.Restore(restore, 1);
    }

    protected override TState OnVersionRaised(TState state, int previousVersion, ApplyContext context) => _change(state);

    private sealed record Change : ICommand<bool>;

    private sealed record Shrink : ICommand<bool>;

    private sealed record Changed : IEvent;
}
