using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Switching;

/// <summary>Code that is put around an expression or a statement. Nothing is removed, so any number of wraps fit into one file.</summary>
internal readonly record struct Wrap(TextSpan Span, string Before, string After);
