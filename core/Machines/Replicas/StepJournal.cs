using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// The steps (commands and other work from the log) that a replica has been given since its last good state, in log order. Use it only on the event
/// loop.
/// <para>
/// A journal can hold hundreds of thousands of steps, so it keeps them in a form that the garbage collector need not scan. Consecutive steps usually differ
/// only in their index, their time and the position of their bytes within one array of the log. Those values go into a row without references, and the steps
/// share one template for everything else.
/// </para>
/// </summary>
internal sealed class StepJournal
{
    private readonly List<Row> _rows = [];

    /// <summary>Each template has zero for its index and times, and a whole array as its bytes. They are in the order of their rows.</summary>
    private readonly List<MachineStep> _templates = [];

    public int Count => _rows.Count;

    /// <summary>The index of the newest step, or null if the journal is empty.</summary>
    public long? LastIndex => _rows.Count > 0 ? _rows[^1].Index : null;

    public MachineStep this[int position]
    {
        get
        {
            Row row = _rows[position];
            MachineStep template = _templates[row.Template];
            return template with
            {
                Context = template.Context with { Index = row.Index, Time = row.Time, DateMs = row.DateMs },
                Bytes = template.Bytes.Slice(row.Offset, row.Length),
            };
        }
    }

    /// <summary>Appends a step. Its bytes are not copied, and must not change.</summary>
    public void Add(in MachineStep step)
    {
        ArraySegment<byte> bytes = MemoryMarshal.TryGetArray(step.Bytes, out ArraySegment<byte> segment) ? segment : step.Bytes.ToArray();
        MachineStep template = step with { Context = step.Context with { Index = 0, Time = default, DateMs = 0 }, Bytes = bytes.Array };
        if (_templates.Count == 0 || _templates[^1] != template) _templates.Add(template);
        _rows.Add(new Row(step.Index, step.Context.Time, step.Context.DateMs, _templates.Count - 1, bytes.Offset, bytes.Count));
    }

    /// <summary>Inserts older steps before the first one.</summary>
    public void Prepend(IEnumerable<MachineStep> older)
    {
        MachineStep[] newer = ToArray();
        Clear();
        foreach (MachineStep step in older.Concat(newer)) Add(step);
    }

    /// <summary>Returns how many steps come before the first one whose index is above the given index.</summary>
    public int CountUpTo(long index) => _rows.FindIndex(row => row.Index > index) is >= 0 and var count ? count : _rows.Count;

    /// <summary>Enumerates the steps from a position on. The journal must not change meanwhile.</summary>
    public IEnumerable<MachineStep> From(int position) => Enumerable.Range(position, Count - position).Select(at => this[at]);

    public MachineStep[] ToArray() => [.. From(0)];

    /// <summary>Removes the oldest steps, and releases the arrays that only they refer to.</summary>
    public void RemoveFirst(int count)
    {
        _rows.RemoveRange(0, count);
        int unused = _rows.Count > 0 ? _rows[0].Template : _templates.Count;
        _templates.RemoveRange(0, unused);
        foreach (ref Row row in CollectionsMarshal.AsSpan(_rows)) row = row with { Template = row.Template - unused };
        int used = _rows.Count > 0 ? _rows[^1].Template + 1 : 0;
        Invariant.Holds(used == _templates.Count, "a journal keeps only the templates of its steps", used, _templates.Count);
    }

    public void Clear() => RemoveFirst(Count);

    private readonly record struct Row(long Index, TimeSpan Time, long DateMs, int Template, int Offset, int Length);
}
