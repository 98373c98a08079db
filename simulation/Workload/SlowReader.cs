using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Reads a range, or the events of one revision, in several pieces, as a large response to a slow client does. It reads the node's own store and pages, so it
/// fills the cache, runs into disk faults and finds corruption.
/// </summary>
internal sealed class SlowReader
{
    private const int PiecesMax = 4;

    private readonly SimulatedNode _node;
    private readonly RunCoverage _contents;
    private readonly CommittedStates _branch;
    private readonly RevisionView _view;
    private readonly ViewChecker _checker;
    private readonly long _revision;
    private readonly bool _readsEvents, _isDescending, _fillsCache;
    private readonly int _pieceItems;
    private KeyRange _rest;
    private StoreView? _opened;
    private bool _wasRevoked;

    /// <summary>Creates the reader, and opens its view immediately.</summary>
    /// <param name="node">The node to read from. It must have history and a correct state.</param>
    /// <param name="contents">Counts the situations that the reader encounters.</param>
    /// <param name="random">Selects what the reader reads.</param>
    public SlowReader(SimulatedNode node, RunCoverage contents, ref DeterministicRandom random)
    {
        (_node, _contents, _branch) = (node, contents, node.Branch);
        ModelState newest = Newest;
        (_readsEvents, _isDescending, _fillsCache) = (random.Chance(0.3), random.Chance(0.3), random.Chance(0.5));
        _revision = random.Chance(0.5) ? Math.Max(newest.Revision, newest.CompactRevision) : random.Between(newest.CompactRevision, newest.Index);
        _rest = random.Chance(0.8) ? KeyRange.All : KeyRange.Prefix(StoreRequestGenerator.Prefix);

        ModelState shown = _branch.At(_revision).Store;
        IEnumerable<ModelEvent> entries = shown.RecordsIn(_rest).Select(record => new ModelEvent(record, null));
        ModelEvent[] expected = [.. _readsEvents ? shown.Events : _isDescending ? entries.Reverse() : entries];
        _pieceItems = 1 + (expected.Length / PiecesMax);
        _checker = new ViewChecker($"a slow reader of {(_readsEvents ? "events" : "a range")} on {node.Id}", _revision, expected);
        _view = new RevisionView(Open, _revision);
        if (_view.TryRead(static _ => 0, out _) is not StoreStatus.Ok and var status) _checker.OnRejected(status, wasRevoked: false, newest);
    }

    private ModelState Newest => _branch.At(_node.Store.Newest.AppliedIndex).Store;

    /// <summary>Reads the next piece.</summary>
    /// <returns>False if the reader has finished and has closed its view.</returns>
    public bool ReadPiece()
    {
        // The model cannot check a new view of a state that has diverged, or whose history an operator has abandoned.
        bool canBeChecked = !_opened!.IsReleased || (_node.MustMatchModel && _node.Branch == _branch);
        if (canBeChecked && TryReadNextPiece()) return true;
        _view.Close();
        return false;
    }

    private bool TryReadNextPiece()
    {
        int failedReads = _node.Faults.FailedReads;
        try
        {
            StoreStatus status = _view.TryRead(Take, out List<ModelEvent> piece);
            if (status != StoreStatus.Ok)
            {
                _checker.OnRejected(status, _wasRevoked, Newest);
                _contents.Add(Quantity.CompactedReaders);
                return false;
            }

            _checker.OnPiece(piece, isLast: piece.Count < _pieceItems);
            if (piece.Count > 0 && _revision < _node.Store.Newest.Header.CompactRevision) _contents.Add(Quantity.ReadsAcrossCompactions);
            if (piece.Count > 0 && _wasRevoked) _contents.Add(Quantity.ReadsAfterRevocations);
            return piece.Count == _pieceItems;
        }
        catch (StoreReleasedException) when (_wasRevoked)
        {
            return false;
        }
        catch (StorageDamagedException failure)
        {
            _checker.OnFailed(failure.Message, _node.Faults.FailedReads > failedReads || _node.Pages is { WasLastReadPageCorrupted: true });
            return false;
        }
    }

    private StoreView Open()
    {
        // This reader closes its view only when it finishes. If the previous view is already released, the node must have revoked it.
        _wasRevoked |= _opened is { IsReleased: true };
        return _opened = _node.Store.Open(ViewOptions.Revocable | (_readsEvents ? ViewOptions.WithoutTrees : ViewOptions.None));
    }

    private List<ModelEvent> Take(PublishedRoot root)
    {
        List<ModelEvent> piece = [];
        if (_readsEvents)
        {
            ChangeList changes = root.Changes;
            for (int at = changes.PositionOf(_revision) + _checker.Count; piece.Count < _pieceItems
                && at < changes.Count && changes[at].Revision == _revision; at++)
                piece.Add(new ModelEvent(Load(root, changes[at].Record), changes[at].Replaced is { } replaced ? Load(root, replaced) : null));
            return piece;
        }

        foreach (Row row in new PastRange(root, _rest, _revision, RangeQuery.WholeRevision).Records(_isDescending).Take(_pieceItems))
        {
            piece.Add(new ModelEvent(Load(root, row), null));
            _rest = _rest.After(row.KeyBytes.ToArray(), _isDescending);
        }

        return piece;
    }

    private ModelRecord Load(PublishedRoot root, in Row row) =>
        QueryChecker.RecordOf(row.BorrowEntry(_fillsCache ? root.Values.Load(row) : root.Values.LoadOnce(row)));
}
