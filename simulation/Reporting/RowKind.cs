namespace DEngine.Simulation.Reporting;

/// <summary>The kind of event that a row of the report describes. The HTML page refers to these values by number.</summary>
internal enum RowKind : byte
{
    /// <summary>A frame has arrived at a node.</summary>
    Arrived,

    /// <summary>A corrupted frame has arrived at a node, and was rejected.</summary>
    Damaged,

    /// <summary>A frame got lost.</summary>
    Lost,

    /// <summary>A node's disk has finished a job.</summary>
    DiskDone,

    /// <summary>A node's timer has fired.</summary>
    Wake,

    /// <summary>A node has ended a pass.</summary>
    Pass,

    /// <summary>A client's request has arrived at a node.</summary>
    Request,

    /// <summary>A node's process starts.</summary>
    Start,

    /// <summary>A node's clock runs at its usual rate again, or its disk has free space again.</summary>
    Mended,

    /// <summary>An external step, such as a fault, was performed.</summary>
    Step,

    /// <summary>A client has begun an operation.</summary>
    Begun,

    /// <summary>A client's operation is over.</summary>
    Ended,

    /// <summary>The safety phase is over.</summary>
    Settled,

    /// <summary>The run has ended and has been checked.</summary>
    Verdict,

    /// <summary>A step of a node's snapshot work has finished, or the node receives the result of such a step.</summary>
    Snapshot,
}

/// <summary>One event of a run.</summary>
/// <param name="At">The true time of the event.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Node">The position of the affected node, or -1 if there is none.</param>
/// <param name="Subject">The zero-based index of the frame, step or operation, or -1 if there is none.</param>
internal readonly record struct ReportRow(TimeSpan At, RowKind Kind, int Node, int Subject);
