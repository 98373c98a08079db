using System.Buffers;
using System.ComponentModel;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// The key-value store and any number of named state machines over one log. A command goes to the machine that it names. A node that lacks that machine stops:
/// if it skipped the command, it would lose an acknowledged write (U1).
/// </summary>
/// <param name="store">Gets the commands without a name; null: it is left out.</param>
/// <param name="machines">With different names, in any order. The set disposes of them, and of the store.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class StateMachineSet(IStateMachine? store, params IEnumerable<NamedStateMachine> machines) : IStateMachine, IDisposable
{
    private readonly IStateMachine? _store = store;
    private readonly NamedStateMachine[] _named = [.. machines.OrderBy(named => MachineName.Of(named.Prefix), StringComparer.Ordinal)];

    /// <inheritdoc/>
    public ulong StateDigest
    {
        get
        {
            ulong sum = _store?.StateDigest ?? 0;
            foreach (NamedStateMachine named in _named) sum += named.StateDigest;
            return sum;
        }
    }

    /// <inheritdoc/>
    public bool CanApply(ReadOnlySpan<byte> command) => MachineName.IsIn(command)
        ? IndexOf(command) is >= 0 and var found && _named[found].Machine.CanApply(command[_named[found].Prefix.Length..])
        : _store is not null;

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">The command is for a state machine that is not here.</exception>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (_store is not null && !MachineName.IsIn(command)) _store.Apply(context, command, reply);
        else if (IndexOf(command) is >= 0 and var found) _named[found].Apply(context, command, reply);
        else throw Missing($"Entry {context.Index} is a command for", command);
    }

    /// <inheritdoc/>
    public void Publish(long appliedIndex)
    {
        _store?.Publish(appliedIndex);
        foreach (NamedStateMachine named in _named) named.Publish(appliedIndex);
        foreach (NamedStateMachine named in _named) named.FlushEvents();
    }

    /// <inheritdoc/>
    public ulong ComputeDigest() => _named.Aggregate(_store?.ComputeDigest() ?? 0, (sum, named) => sum + named.ComputeDigest());

    public void Dispose()
    {
        using (_store as IDisposable)
        {
            foreach (NamedStateMachine named in _named) (named.Machine as IDisposable)?.Dispose();
        }
    }

    private int IndexOf(ReadOnlySpan<byte> bytes)
    {
        int found = _named.Length - 1;
        while (found >= 0 && !bytes.StartsWith(_named[found].Prefix)) found--;
        return found;
    }

    private static InvalidDataException Missing(string what, ReadOnlySpan<byte> bytes) => new(MachineName.Of(bytes) is { } name
        ? $"{what} the state machine \"{name}\", which this program does not have. Nothing is lost: use the application that has it, under that name. "
            + "Its backups and recovery go by SaveDirectoryAsync and RestoreSnapshotAsync of EmbeddedEngine (docs/state-machines.md)."
        : $"{what} the key-value store, which is left out here. Nothing is lost: set storage.state_machine to \"memory\" or \"faster\".");
}
