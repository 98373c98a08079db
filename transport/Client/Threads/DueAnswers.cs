namespace DEngine.Threads;

/// <summary>
/// An outcome that is decided under a lock and delivered after the lock is released, because the code that waits for it may start further requests.
/// </summary>
internal interface IDueAnswer
{
    IDueAnswer? Next { get; set; }

    void Deliver();
}

/// <summary>A queue of outcomes, in the order in which they were decided. It is guarded by its owner's lock.</summary>
internal sealed class DueAnswers
{
    private IDueAnswer? _first;
    private IDueAnswer? _last;

    /// <summary>Delivers the outcomes that <see cref="Take"/> has returned. Call it without holding the lock.</summary>
    public static void Deliver(IDueAnswer? first)
    {
        while (first is { } answer)
        {
            (first, answer.Next) = (answer.Next, null);
            answer.Deliver();
        }
    }

    public void Add(IDueAnswer answer)
    {
        if (_last is null) _first = answer;
        else _last.Next = answer;
        _last = answer;
    }

    public IDueAnswer? Take()
    {
        IDueAnswer? first = _first;
        (_first, _last) = (null, null);
        return first;
    }
}
