using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>
/// Crashes a startup in the middle of a write of several notes to its log, so that the first notes are stored but their consequence for the
/// node is not. Alternatively, crashes it just before a write of notes, when all preparation, such as a new segment, is complete.
/// </summary>
/// <param name="skipped">The number of such writes that succeed first.</param>
/// <param name="kept">Selects how many notes of the next write survive. If it is null, none does.</param>
internal sealed class TornNotes(int skipped, int? kept) : IDiskFaults
{
    private const int NoteBytes = 48;
    private const int NotesMax = 4;

    private (string File, long Offset) _last = ("", 0);
    private int _seen;

    public DiskFault Before(in DiskOperation operation)
    {
        (int notes, int rest) = Math.DivRem(operation.Length, NoteBytes);
        bool isToLog = operation.Kind == DiskOperationKind.Write && operation.File.EndsWith(".log", StringComparison.Ordinal);
        if (!isToLog || rest > 0 || notes > NotesMax || IsMark(operation)) return DiskFault.None;
        _last = (operation.File, operation.Offset);
        if (kept is not { } pick) return _seen++ == skipped ? new DiskFault(DiskFaultKind.CrashBefore) : DiskFault.None;
        return notes > 1 && _seen++ == skipped ? new DiskFault(DiskFaultKind.CrashDuring, NoteBytes * (1 + (pick % (notes - 1)))) : DiskFault.None;
    }

    /// <summary>A lost region is marked after the notes are written, and lies before them. The oracle cannot read past a partial mark.</summary>
    private bool IsMark(in DiskOperation operation) =>
        operation.File == _last.File ? operation.Offset < _last.Offset : string.CompareOrdinal(operation.File, _last.File) < 0;
}
