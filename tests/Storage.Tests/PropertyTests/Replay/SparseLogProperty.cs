using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal.Recovery;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>Feeds a <see cref="SparseLog"/> random sequences of records and losses, and compares it with <see cref="PlainSparseLog"/>.</summary>
internal sealed class SparseLogProperty(TestDice dice, SparseLog log)
{
    private const int Sequences = 48;

    private readonly PlainSparseLog _plain = new();
    private readonly List<(string What, long Term, long Index)> _story = [];
    private long _first = 1;
    private long _lastFill;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int i = 0; i < Sequences; i++) new SparseLogProperty(dice, new SparseLog()).Run();
    }

    /// <summary>A query may change how the log stores its entries, so few run during a sequence, and the final ones run in varying order.</summary>
    public void Run()
    {
        for (int steps = dice.Between(3, 16); steps > 0; steps--)
        {
            Step();
            if (dice.Chance(0.1)) Ask(dice.Below(5));
        }

        int question = dice.Below(5);
        for (int i = 0; i < 5; i++) Ask((question + i) % 5);
    }

    private static LogPosition[] Positions(IEnumerable<Entry> entries) => [.. entries.Select(entry => entry.Position)];

    private void Step()
    {
        long any = dice.Between(_first, Math.Max(_first, _plain.LastIndex + 1)), next = Math.Max(_first, _plain.LastIndex + 1);
        switch (dice.Below(24))
        {
            case < 7:
                Add(dice.OneOf(next, next, next, next + 1, any));
                break;
            case < 11:
                Entry fill = Make("fill", dice.OneOf(any, Math.Max(_first, _lastFill + 1), _first + _plain.Intact(_first).Length));
                log.Fill(fill);
                _plain.Fill(fill.Position);
                _lastFill = fill.Index;
                break;
            case < 13:
                (long from, bool setsAside) = (dice.OneOf(any, any, next, 1), dice.Chance(0.4));
                Do(setsAside ? "set aside" : "cut", from, () => log.Truncate(from, setsAside), () => _plain.Truncate(from, setsAside));
                _first = Math.Min(_first, from);
                break;
            case < 15:
                Do("loss", 0, log.OnUnreadableRegion, _plain.MarkEndUnknown);
                See(dice.Chance(0.1));
                break;
            case < 17:
                See(!_plain.IsCorruptionKnown);
                break;
            case 17 or 18:
                Do("end of fills", 0, log.EndFill, _plain.EndFill);
                break;
            case 19:
                Do("life", _first, () => log.BeginIncarnation(_first), () => _plain.BeginIncarnation(_first));
                break;
            case 20:
                Do("drop", _first = any, () => log.Drop(any), () => _plain.Drop(any));
                break;
            case 21:
                Do("gap given up", _first, () => log.SetAsideAfterGap(_first), () => _plain.ForgetAfterGap(_first));
                break;
            case 22:
                Do("keep emptied", 0, log.SetAsideEmptiedEntries, _plain.KeepEmptied);
                break;
            case 23 when dice.Chance(0.4):
                Do("forget pieces", 0, log.ForgetPieces, _plain.ForgetPieces);
                break;
            default:
                Do("clear", 0, log.Clear, _plain.Clear);
                Add(_first = any);
                break;
        }
    }

    private void Do(string what, long index, Action real, Action plain)
    {
        _story.Add((what, 0, index));
        real();
        plain();
    }

    private void See(bool isSeen)
    {
        _story.Add((isSeen ? "seen" : "unseen", 0, 0));
        log.WriterKnewAllCorruption = _plain.IsCorruptionKnown = isSeen;
    }

    private void Add(long index)
    {
        Entry entry = Make("entry", index);
        log.Add(entry);
        _plain.Add(entry.Position);
    }

    private Entry Make(string what, long index)
    {
        _story.Add((what, dice.Between(1, 4), index));
        return LogBytes.ControlContent(index, _story[^1].Term);
    }

    private void Ask(int question)
    {
        _story.Add(("question", 0, question));
        List<LogPosition[]> behind = _plain.AfterIntact(_first);
        var snapshot = new LogPosition(dice.Between(1, 4), dice.Between(0, _plain.LastIndex + 1));
        bool isRight = question switch
        {
            0 => Positions(log.BeforeFirstGap(_first).ToArray()).SequenceEqual(_plain.Intact(_first)),
            1 => log.IsComplete(_first) == (_plain.IsEndKnown && behind.Count == 0),
            2 => Positions(log.AfterLastGap(_first).ToArray()).SequenceEqual(_plain.IsEndKnown && behind.Count > 0 ? behind[^1] : []),
            3 => AreSame(log.PiecesAfterGap(_first), _plain.PiecesAfter(_first)),
            _ => log.ContinuesFrom(snapshot, _first) == _plain.ContinuesFrom(snapshot, _first),
        };
        if (isRight) return;
        string story = string.Join(", ", _story.Select(step => $"{step.What} {step.Term}:{step.Index}"));
        throw new XunitException($"the entries of a replay differ from the model's at the last question (snapshot {snapshot}) of: {story}");

        static bool AreSame(List<Entry[]> found, List<LogPosition[]> due) =>
            found.Count == due.Count && found.Zip(due).All(pair => Positions(pair.First).SequenceEqual(pair.Second));
    }
}
