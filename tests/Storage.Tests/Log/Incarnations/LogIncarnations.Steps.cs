using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>The operations that a node performs on its log.</summary>
internal sealed partial class LogIncarnations
{
    private long Term => _hardState.Term;

    private void Step(WriteAheadLog log)
    {
        switch (_random.Next(12))
        {
            case < 4 when Term > 0:
                var batch = new PersistBatch();
                for (long entries = _random.Between(1, 12); entries > 0; entries--) Append(batch);
                _afterGap = [];
                Write(log, batch);
                break;
            case 4 when Last.Term < Term && Last.Index > _snapshot.Index:
                Cut(log);
                break;
            case 5 or 6:
                // Sixty hard state records fill a segment.
                for (int terms = _random.Chance(0.2) ? 60 : 1; terms > 0; terms--)
                {
                    _hardState = new HardState(Term + 1, new NodeId(1));
                    Write(log, new PersistBatch { HardState = _hardState });
                }

                break;
            case 7 or 8:
                log.Sync();
                OnSynced();
                break;
            case 9:
                log.Sync();
                OnSynced();
                SaveSnapshot(log);
                break;
            case 10 when _random.Chance(0.3):
                log.Sync();
                OnSynced();
                for (int i = 0; i < 8; i++) log.Scrub(100_000);
                break;
            case 10 when _isRecovering && Term > 0:
                if (_afterGap.Count == 0 || _random.Chance(0.5) || !TryFill(log)) EndRecovery(log);
                break;
            case 11 when Term > 0 && _random.Chance(0.3):
                log.Sync();
                OnSynced();
                TakeLeadersSnapshot(log);
                break;
        }
    }

    private static void Write(WriteAheadLog log, PersistBatch batch)
    {
        batch.Ticket = 1;
        log.Write(batch);
    }

    private void Append(PersistBatch batch)
    {
        // A leader that has lost its last entries would reuse their indexes. In a real cluster, there is a new leader by then.
        while (_highest.GetValueOrDefault(Term) > Last.Index) batch.HardState = _hardState = new HardState(Term + 1, new NodeId(1));
        _newest = new LogPosition(Term, Last.Index + 1);
        _precedes[_newest] = Last;
        _highest[Term] = _newest.Index;
        batch.Add(StorageUnderTest.MakeEntry(Term, _newest.Index, 40));
        _log.Add(_newest);
    }

    /// <summary>A leader replaces the end of the log.</summary>
    private void Cut(WriteAheadLog log)
    {
        long from = _random.Between(_snapshot.Index + 1, Last.Index);
        _cutSinceSync.AddRange(_log);
        _log.RemoveAll(entry => entry.Index >= from);
        _acknowledged = [.. _acknowledged.Where(entry => entry.Index < from)];
        _acknowledgedThrough = Math.Min(_acknowledgedThrough, from - 1);
        _requiredAfterRepair = [.. _requiredAfterRepair.Where(entry => entry.Index < from)];
        var batch = new PersistBatch();
        batch.Truncate(from);
        if (_random.Chance(0.5)) Append(batch);
        _afterGap = [];
        Write(log, batch);
    }

    private void SaveSnapshot(WriteAheadLog log)
    {
        if (_random.Chance(0.5) && Last.Index > _snapshot.Index) AddSnapshot(Last);
        long kept = _random.Chance(0.5) ? _snapshot.Index : _random.Between(_base.Index, _snapshot.Index);
        if (kept > _base.Index)
        {
            _base = _log[(int)(kept - _base.Index - 1)];
            _dropped.UnionWith(_log.Where(entry => entry.Index <= kept));
            _log.RemoveAll(entry => entry.Index <= kept);
        }

        Write(log, new PersistBatch { DropBefore = _base.Index + 1 });
    }

    /// <summary>Restores the entries of the gap as peers would, back to where the log agrees with theirs, if they still have those entries.</summary>
    private bool TryFill(WriteAheadLog log)
    {
        int behind = _completeLog.IndexOf(_afterGap[0].Position);
        int agreed = behind - 1;
        while (agreed >= 0 && !_log.Contains(_completeLog[agreed])) agreed--;
        if (agreed < 0 || agreed == behind - 1) return false;
        List<LogPosition> missing = _completeLog[(agreed + 1)..behind];
        var batch = new PersistBatch { Recovery = RecoveryReason.None, FilledThrough = _afterGap[^1].Index };
        foreach (LogPosition entry in missing) batch.Fills.Add(StorageUnderTest.MakeEntry(entry.Term, entry.Index, 40));
        _log.RemoveAll(entry => entry.Index >= missing[0].Index);
        _log.AddRange(missing);
        _log.AddRange(_afterGap.Select(entry => entry.Position));

        // A leader may have sent more by then.
        if (Last.Term < Term && _random.Chance(0.5)) Append(batch);
        Write(log, batch);
        _afterGap = [];
        _isRecovering = false;
        foreach (LogPosition entry in _requiredAfterRepair)
            Assert.True(entry.Index <= _snapshot.Index || _log.Contains(entry), $"{entry} was acknowledged, and is not there when the gap is filled (Y5)");
        return true;
    }

    /// <summary>Ends the recovery as if a leader had caught the node up, so the last entry is from that leader's term.</summary>
    private void EndRecovery(WriteAheadLog log)
    {
        var batch = new PersistBatch { Recovery = RecoveryReason.None };
        if (_afterGap.Count > 0 || Last.Term != Term || Last == _base) Append(batch);
        (_afterGap, _requiredAfterRepair) = ([], []);
        Write(log, batch);
        _isRecovering = false;
    }

    private void TakeLeadersSnapshot(WriteAheadLog log)
    {
        AddSnapshot(new LogPosition(Term, Last.Index + _random.Between(1, 30)));
        _base = _snapshot;
        (_log, _acknowledged, _afterGap) = ([], [], []);
        Write(log, new PersistBatch { TruncateFrom = 1, RestartsAfter = _snapshot.Index });
        if (_random.Chance(0.5)) Write(log, new PersistBatch { DropBefore = _snapshot.Index + 1 });
    }

    private void AddSnapshot(LogPosition last)
    {
        _snapshot = last;
        _snapshots.RemoveAll(snapshot => snapshot.Last.Index >= last.Index);
        _snapshots.Add(new SnapshotId(last, 1, 1));
        if (_snapshots.Count > SnapshotWork.RetainCount) _snapshots.RemoveAt(0);
    }
}
