using DEngine.Core.Log;

namespace DEngine.Simulation.Reporting;

/// <summary>
/// Records the changes of one node's log for the HTML report, which has one row for each event. Each change consists of the last unchanged index, and
/// the run-length encoded terms of the entries after it.
/// </summary>
internal sealed class LogTrack
{
    private readonly List<long> _terms = [];

    /// <summary>
    /// The encoded changes. Each consists of its row, the last unchanged index, the number of runs, and then the term and length of each run.
    /// </summary>
    public List<long> Changes { get; } = [];

    /// <summary>The terms of the log entries, starting at index 1.</summary>
    public IReadOnlyList<long> Terms => _terms;

    /// <summary>Compares the log with its previously recorded state, and records the difference.</summary>
    public void Observe(int row, RaftLog log)
    {
        // Two logs that agree on the last entry agree on all entries. That property is checked elsewhere.
        if (log.LastIndex == _terms.Count && (_terms.Count == 0 || _terms[^1] == log.Last.Term)) return;
        int kept = (int)Math.Min(log.LastIndex, _terms.Count);
        while (kept > log.Base.Index && (!log.TryTermAt(kept, out long term) || term != _terms[kept - 1])) kept--;
        _terms.RemoveRange(kept, _terms.Count - kept);
        Changes.AddRange([row, kept, 0]);
        int runs = Changes.Count - 1;
        for (long index = kept + 1; index <= log.LastIndex; index++)
        {
            // The terms of entries that arrived in a snapshot are unknown here.
            _ = log.TryTermAt(index, out long term);
            term = Math.Max(term, 0);
            if (Changes[runs] > 0 && Changes[^2] == term)
            {
                Changes[^1]++;
            }
            else
            {
                Changes.AddRange([term, 1]);
                Changes[runs]++;
            }

            _terms.Add(term);
        }
    }
}
