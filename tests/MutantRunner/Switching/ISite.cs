namespace DEngine.Mutants.Switching;

/// <summary>A place of the engine that gets a switch or a probe.</summary>
internal interface ISite
{
    SourceFile File { get; }

    /// <param name="number">Of its switch in <see cref="Switches"/>.</param>
    IEnumerable<Wrap> Wraps(int number);
}
