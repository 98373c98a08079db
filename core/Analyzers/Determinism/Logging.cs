using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Recognizes logs, traces and metrics. Nodes may differ in what they write there.</summary>
internal sealed class Logging(ProjectIndex project, SharedFields fields)
{
    private static readonly string[] Libraries =
    [
        "Microsoft.Extensions.Logging", "Serilog", "NLog", "log4net", "Prometheus", "System.Diagnostics.Metrics", "System.Diagnostics.Tracing",
        "System.Diagnostics.Debug", "System.Diagnostics.Trace", "System.Diagnostics.Activity", "System.Diagnostics.ActivitySource",
    ];

    private readonly Dictionary<ISymbol, bool> _onlyLogs = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, bool> _isOnlyLogged = new(SymbolEqualityComparer.Default);

    public bool IsLogging(IOperation operation)
    {
        if (operation is not IInvocationOperation { TargetMethod: var method } call) return false;
        if (method.IsInSource(project.Compilation)) return method.ReturnsVoid && OnlyLogs(method.OriginalDefinition);
        if (method.Name is "Write" or "WriteLine") return (call.Instance?.Member() ?? method).ContainingType.IsNamed("System.Console") || IsOfLibrary(method);
        return IsOfLibrary(method);
    }

    /// <summary>Returns whether a value ends up only in logs, like the start time of a measurement, or in a field that is not part of the state.</summary>
    public bool IsOnlyObserved(IOperation value)
    {
        for (; value.Parent is { } parent; value = parent)
        {
            if (IsLogging(parent) || parent is IThrowOperation) return true;
            if (value.StoredIn() is { } variable) return IsOnlyLogged(variable, value);
            switch (parent)
            {
                case IConditionalOperation { Type: null } branch when branch.Condition == value:
                    return IsLoggingStatement(branch);
                case IAssignmentOperation assignment when assignment is not ICoalesceAssignmentOperation && assignment.IsStatement():
                    return assignment.Target.Member() is { } field && fields.IsDeadEnd(field) && !assignment.IsInInitialization();
                case IExpressionStatementOperation:
                    return value.Member()?.ContainingType.IsNamed("System.Diagnostics.Stopwatch") == true;
                case IArgumentOperation { Parent: IInvocationOperation call } when call.TargetMethod.TakesContext():
                case IReturnOperation or IBlockOperation:
                    return false;
            }
        }

        return false;
    }

    private static bool IsOfLibrary(IMethodSymbol method)
    {
        string name = method.FullName();
        return Libraries.Any(library => name.StartsWith(library, StringComparison.Ordinal) && name.Length > library.Length && name[library.Length] == '.');
    }

    private bool IsOnlyLogged(ILocalSymbol variable, IOperation near)
    {
        if (_isOnlyLogged.TryGetValue(variable, out bool known)) return known;
        _isOnlyLogged[variable] = false;
        List<IOperation> reads = [.. project.UsesOf(variable, near).Where(static use => !use.IsAssigned())];
        return _isOnlyLogged[variable] = reads.Count > 0 && reads.All(IsOnlyObserved);
    }

    private bool OnlyLogs(IMethodSymbol method)
    {
        if (_onlyLogs.TryGetValue(method, out bool known)) return known;
        _onlyLogs[method] = false;
        if (method.GetAttributes().Any(static attribute => attribute.AttributeClass?.Name == "LoggerMessageAttribute")) return _onlyLogs[method] = true;
        if (method.IsVirtual || method.IsOverride) return false;
        IOperation? code = project.CodeOf(method);
        IBlockOperation? body = code as IBlockOperation ?? code?.ChildOperations.OfType<IBlockOperation>().FirstOrDefault();
        return _onlyLogs[method] = code is not IConstructorBodyOperation && body is not null && IsLoggingStatement(body);
    }

    private bool IsLoggingStatement(IOperation? statement) => statement switch
    {
        null or IReturnOperation { IsImplicit: true, ReturnedValue: null } => true,
        IBlockOperation block => block.Operations.All(IsLoggingStatement),
        IConditionalOperation branch => IsLoggingStatement(branch.WhenTrue) && IsLoggingStatement(branch.WhenFalse),
        IExpressionStatementOperation { Operation: var call } => IsLogging((call as IConditionalAccessOperation)?.WhenNotNull ?? call),
        _ => false,
    };
}
