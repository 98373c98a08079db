using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Locks;
using DEngine.Simulation.Machines.Threads;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>
/// Runs the committed transactions and writes one at a time, in the order of the log. Each must run once, and must find the values that its caller has read.
/// The model knows nothing about turns.
/// </summary>
internal sealed class SerialModel
{
    private readonly ushort[] _rows = new ushort[RowDatabase.RowCount];
    private readonly HashSet<uint> _applied = [];
    private int _version;

    /// <summary>The steps that the model does not get. A transaction may have read the effect of one before an operator skipped it.</summary>
    public SkippedStep[] Skips { private get; init; } = [];

    public bool IsMigrationSkipped { private get; init; }

    /// <summary>Only the upgrade to version 2 changes the rows. Skipping the upgrade to version 1 does not prevent it.</summary>
    public static bool IsMigration(MachineStep step) => step is { Kind: StepKind.Version, Context.Version: 2 };

    /// <exception cref="InvalidOperationException">The command has no place in a serial order, or its reply is wrong.</exception>
    public void Check(Applied<IStateMachine, byte[], byte[]> applied)
    {
        bool migrates = _version < 2 && applied.Context.Version == 2 && !IsMigrationSkipped;
        bool checksReads = !Array.Exists(Skips, skip => skip.IsForced && skip.Index < applied.Context.Index && applied.Context.Index < skip.Decision.Index);
        for (int row = 0; row < _rows.Length && migrates; row++) _rows[row] *= RowDatabase.MigrationFactor;
        _version = applied.Context.Version;
        RowScript[] scripts = RowScript.In(applied.Command);
        int kept = 0;
        for (; kept < scripts.Length && scripts[kept].Statements.TrueForAll(statement => statement.Verb != RowVerb.Fail); kept++)
            Run(scripts[kept], checksReads);
        int expected = CommitCommand.FindRequest(applied.Command) is null ? _rows[scripts[0].Statements[0].Row] : kept;
        if (BitConverter.ToUInt16(applied.Reply) != expected) throw new InvalidOperationException($"the reply must be {expected}");
    }

    private void Run(RowScript script, bool checksReads)
    {
        if (script.Id != 0 && !_applied.Add(script.Id)) throw new InvalidOperationException($"transaction or write {script.Id} is applied twice (U20)");
        foreach ((RowVerb verb, int row, ushort value) in script.Statements)
        {
            if (verb == RowVerb.Set) _rows[row] = value;
            else if (verb == RowVerb.Add) _rows[row] += value;
            else if (checksReads && _rows[row] != value)
                throw new InvalidOperationException($"transaction {script.Id} has read {value} in row {row}, but in serial order it is {_rows[row]} (U20)");
        }
    }
}
