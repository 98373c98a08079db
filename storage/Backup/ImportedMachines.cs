using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Storage.Backups;

/// <summary>The state of a state machine that comes from outside any cluster.</summary>
/// <param name="Name">The name of the state machine.</param>
/// <param name="Version">The version that the new cluster starts with.</param>
/// <param name="State">The state's pieces. The caller disposes of it.</param>
internal sealed record ImportedMachine(string Name, int Version, IStateCapture State);

/// <summary>Writes the store's pieces and then those of imported state machines, as a <see cref="StateMachineSet"/> would.</summary>
/// <param name="store">The store's pieces. This object disposes of it.</param>
/// <param name="machines">The state machines, which have different names.</param>
/// <param name="index">The index of the backup.</param>
internal sealed class ImportedMachines(IStateCapture store, IEnumerable<ImportedMachine> machines, long index) : IStateCapture
{
    private readonly ListCapture _machines = new(PiecesOf([.. machines.OrderBy(static machine => machine.Name, StringComparer.Ordinal)], index));
    private bool _isStoreWritten;

    public bool WriteNext(IBufferWriter<byte> output)
    {
        _isStoreWritten = _isStoreWritten || !store.WriteNext(output);
        return !_isStoreWritten || _machines.WriteNext(output);
    }

    public void Dispose()
    {
        store.Dispose();
        _machines.Dispose();
    }

    private static IEnumerable<byte[]> PiecesOf(ImportedMachine[] machines, long index)
    {
        if (machines.Length == 0) yield break;
        var registry = new MachineRegistry();
        foreach (ImportedMachine machine in machines)
            registry.Records[machine.Name] = new MachineRecord { IsUsed = true, Code = MachineCode.None with { Version = machine.Version } };
        yield return Fields.Write(SetPieces.Registry, registry.Write);

        var piece = new ArrayBufferWriter<byte>();
        foreach (ImportedMachine machine in machines)
        {
            byte[] prefix = MachineName.ToPrefix(machine.Name);
            yield return SetPieces.WriteHeader(prefix, new ImageHeader(index), hasSteps: false);
            for (; machine.State.WriteNext(piece); piece.ResetWrittenCount()) yield return [.. prefix, .. piece.WrittenSpan];
        }
    }
}
