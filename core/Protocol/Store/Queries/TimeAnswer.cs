namespace DEngine.Protocol.KeyValue;

/// <summary>What a <see cref="TimeAnswer"/> says. On the wire: never renumber.</summary>
internal enum TimeVerdict : byte
{
    /// <summary>The store had the answer's revision at the time that was asked for.</summary>
    Exact = 0,

    /// <summary>The revision that was asked for was made between the answer's two times, both included. They are 0 if its time is not known.</summary>
    Span = 1,

    /// <summary>The time is before the oldest that is known, or the date has stepped over it more than once.</summary>
    NoDate = 2,

    /// <summary>The date has stepped back, and has passed the time more than once.</summary>
    Ambiguous = 3,

    /// <summary>The time lies inside a group of changes that are dated together.</summary>
    Inexact = 4,

    /// <summary>The cluster's date has not reached the time.</summary>
    Future = 5,
}

/// <summary>The answer to <see cref="StoreQuery.RevisionAt"/> or <see cref="StoreQuery.TimeOf"/>. Times are milliseconds since 1970, and 0 stands for none.</summary>
/// <param name="Verdict">Which of the others count.</param>
/// <param name="Revision">Of an exact answer.</param>
/// <param name="EarlierMs">Where a span begins. In a refusal, the nearest earlier time that has an exact answer.</param>
/// <param name="LaterMs">Where a span ends. In a refusal, the nearest later time that has an exact answer.</param>
internal sealed record TimeAnswer(TimeVerdict Verdict, long Revision = 0, long EarlierMs = 0, long LaterMs = 0);
